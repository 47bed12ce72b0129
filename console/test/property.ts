import { test } from "node:test";

const SEED = Number(process.env.SEED ?? 1);
const PIECES = [..."aZ0 ///..%?#&=+<>\"'\\;*()!~\t\r\n\u0001\u0085\u202eé日😀", "/../", "%2F", "%2e", "&amp;", "]]>", "__proto__"];

export class Random {
  constructor(private state: number) {}

  below(limit: number): number {
    this.state = (Math.imul(this.state, 1664525) + 1013904223) >>> 0;
    return Math.floor((this.state / 2 ** 32) * limit);
  }

  several<T>(make: () => T, countMax = 4): T[] {
    return Array.from({ length: 1 + this.below(countMax) }, make);
  }

  /** Not empty, and full of characters that mean something in URLs and markup. */
  text(): string {
    return this.several(() => PIECES[this.below(PIECES.length)], 10).join("");
  }
}

export function property(name: string, check: (random: Random) => void, rounds = 1000): void {
  test(`${name} (SEED=${SEED})`, () => {
    const random = new Random(SEED);
    for (let round = 0; round < rounds; round++) check(random);
  });
}
