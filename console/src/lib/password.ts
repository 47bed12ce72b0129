/** A password is a secret key, and has the same rules. */
export function passwordProblem(password: string): string | false {
  return password !== "" && !/^[!-~]{8,128}$/.test(password) && "Use 8 to 128 letters from A to Z, digits and punctuation, without spaces.";
}
