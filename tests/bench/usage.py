"""What running processes use together: CPU time between two moments."""
import os
import threading
import time

TICKS = os.sysconf("SC_CLK_TCK")
LOOK_SECONDS = 0.05


class Watch:
    def __init__(self, *pids):
        self.pids, self.seen, self.over = pids, [], threading.Event()
        self.thread = threading.Thread(target=self.look)
        self.thread.start()

    def look(self):
        while True:
            self.seen.append((time.time(), sum(map(process_seconds, self.pids))))
            if self.over.wait(LOOK_SECONDS):
                return

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.over.set()
        self.thread.join()

    def cpu_seconds(self, start, end):
        inside = [cpu for at, cpu in self.seen if start - LOOK_SECONDS <= at <= end + LOOK_SECONDS]
        return inside[-1] - inside[0] if inside else 0


def process_seconds(pid: int) -> float:
    with open(f"/proc/{pid}/stat", encoding="ascii", errors="replace") as f:
        fields = f.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / TICKS


def thread_seconds(pid):
    """CPU time of each thread that lives, by its name; those of one name together."""
    seconds = {}
    for task in os.scandir(f"/proc/{pid}/task"):
        with open(f"{task.path}/comm", encoding="ascii", errors="replace") as name, open(f"{task.path}/schedstat", encoding="ascii") as f:
            thread = name.read().strip()
            seconds[thread] = seconds.get(thread, 0) + int(f.read().split()[0]) / 1e9
    return seconds
