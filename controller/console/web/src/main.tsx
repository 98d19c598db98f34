// The entry point of the console.
import { render } from "preact";
import { App } from "./shell/app";
import { restoreTheme } from "./shell/theme";

restoreTheme();
render(<App />, document.getElementById("app") as HTMLElement);
