import { adminDirectory } from "./admin-directory";
import { iamDirectory } from "./iam-directory";
import type { Directory } from "./model";
import { isOperator } from "./rights";

export function directory(): Directory {
  return isOperator() ? adminDirectory : iamDirectory;
}
