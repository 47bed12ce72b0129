#!/usr/bin/python3
"""Signing in and out, and the frame around the console's pages."""
from console_world import run_cases


def keys_sign_in_and_out(world):
    world.check(world.open(world.server()), "frame")


if __name__ == "__main__":
    run_cases("console_shell", [keys_sign_in_and_out])
