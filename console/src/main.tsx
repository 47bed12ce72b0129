import "./styles/index.css";
import { render } from "preact";
import { startRouter } from "./lib";
import { startTheme } from "./lib/theme";
import { App } from "./shell/app";
import { confirm } from "./ui";

startTheme();
startRouter(() =>
  confirm({ title: "Leave without saving?", loss: "The changes that you made on this page will be lost.", confirmLabel: "Leave page" }),
);
render(<App />, document.getElementById("app") as HTMLElement);
