"""A thread whose exception is not lost, and that does not keep a failed test from ending."""
import threading
from concurrent.futures import Future


def start(function, *arguments):
    future = Future()

    def run():
        try:
            future.set_result(function(*arguments))
        except Exception as error:
            future.set_exception(error)
    threading.Thread(target=run, daemon=True).start()
    return future
