import { Fragment } from "preact";
import { useState } from "preact/hooks";
import { identity, signOut, wouldSignOutLoseWork } from "../api/session";
import { classes, href, useStore } from "../lib";
import { themeChoice } from "../lib/theme";
import type { Page } from "../pages/registry";
import { Button, confirm, Icon, Menu, Name, useDialog } from "../ui";
import { Logo } from "./logo";
import { PasswordDialog } from "./password-dialog";

const THEMES = [
  { choice: "system", label: "System theme", icon: "monitor" },
  { choice: "light", label: "Light theme", icon: "sun" },
  { choice: "dark", label: "Dark theme", icon: "moon" },
] as const;

async function askAndSignOut(): Promise<unknown> {
  if (!(await wouldSignOutLoseWork())) return signOut();
  return confirm({
    title: "Sign out now?",
    loss: "Unsaved changes and unfinished uploads will be lost, and moves will stop, in all tabs of this console.",
    confirmLabel: "Sign out",
    action: signOut,
  });
}

function AccountMenu({ onChangePassword }: { onChangePassword: () => void }) {
  const chosen = useStore(themeChoice);
  const themes = THEMES.map(({ choice, ...item }) => ({ ...item, checked: choice === chosen, onSelect: () => themeChoice.set(choice) }));
  return (
    <div class="account">
      <Menu
        variant="ghost"
        items={[
          ...themes,
          "separator",
          identity().kind === "user" && { label: "Change password", icon: "key", onSelect: onChangePassword },
          { label: "Sign out", icon: "sign-out", onSelect: askAndSignOut },
        ]}
      >
        <span class="visually-hidden">Your account: </span>
        <span class="avatar">
          <Icon name="user" />
        </span>
        <span class="grow">
          <Name value={identity().name} />
          <span class="muted">
            <Name value={location.host} />
          </span>
        </span>
      </Menu>
    </div>
  );
}

export function Sidebar({ pages, current, onSkip }: { pages: Page[]; current: Page | undefined; onSkip: () => void }) {
  const [isOpen, setOpen] = useState(false);
  const dialog = useDialog();
  return (
    <header class={classes("sidebar", isOpen && "sidebar-open")}>
      <div class="skip-link">
        <Button onClick={onSkip}>Skip to content</Button>
      </div>
      <div class="row spread">
        <a class="brand" href="#/">
          <Logo size={26} />
          Cairn
        </a>
        <button
          type="button"
          class="button button-ghost button-icon navigation-toggle"
          aria-label="Menu"
          aria-expanded={isOpen}
          onClick={() => setOpen(!isOpen)}
        >
          <Icon name={isOpen ? "close" : "menu"} size={20} />
        </button>
      </div>
      <nav class="navigation" aria-label="Main">
        {pages.map((page, index) => (
          <Fragment key={page.id}>
            {page.group !== pages[index - 1]?.group && <div class="navigation-group">{page.group}</div>}
            <a href={href([page.id])} aria-current={page === current ? "page" : undefined} onClick={() => setOpen(false)}>
              <Icon name={page.icon} />
              {page.title}
            </a>
          </Fragment>
        ))}
      </nav>
      <AccountMenu onChangePassword={() => dialog.open(<PasswordDialog onClose={dialog.close} />)} />
      {dialog.view}
    </header>
  );
}
