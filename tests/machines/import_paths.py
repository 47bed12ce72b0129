"""Importing this module makes the helpers of tests/clients/lib and tests/chaos importable."""
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]

sys.dont_write_bytecode = True
sys.path += [str(ROOT / "tests" / "clients" / "lib"), str(ROOT / "tests" / "chaos")]
