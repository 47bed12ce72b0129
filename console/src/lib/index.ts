export * from "./browser";
export * from "./format";
export * from "./hooks";
export * from "./json";
export * from "./route";
export * from "./router";
export * from "./store";
