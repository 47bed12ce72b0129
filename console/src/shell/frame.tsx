import { useErrorBoundary, useLayoutEffect, useRef } from "preact/hooks";
import { isOutdated, isReachable, loadChunk } from "../api/connection";
import { throttledCalls } from "../api/throttle";
import { asError, href, navigate, type Route, useDebounced, useLoad, useRoute, useStore } from "../lib";
import { PAGES, type Page } from "../pages/registry";
import { Button, Card, EmptyState, Loading, Notice, PageHeader } from "../ui";
import { panels } from "./panels";
import { Sidebar } from "./sidebar";

function ReloadButton() {
  return (
    <Button small icon="refresh" onClick={() => location.reload()}>
      Reload
    </Button>
  );
}

function Banner() {
  const reachable = useStore(isReachable);
  const outdated = useStore(isOutdated);
  const isThrottled = useDebounced(useStore(throttledCalls) > 0, 1000);
  if (!reachable) {
    return (
      <div class="banner">
        <Notice tone="warning" title="The server is not responding">
          It may be restarting. Your work is kept, and the console will reconnect by itself.
        </Notice>
      </div>
    );
  }
  if (isThrottled) {
    return (
      <div class="banner">
        <Notice title="Waiting for the server">It is busy, or your account has reached its rate limit. The console keeps trying.</Notice>
      </div>
    );
  }
  return outdated ? (
    <Notice action={<ReloadButton />}>A different version of Cairn is now running. Reload when you have finished your work.</Notice>
  ) : null;
}

function PageContent({ page, route }: { page: Page; route: Route }) {
  const { data: module, error } = useLoad(() => loadChunk(page.load), [page]);
  const [crash] = useErrorBoundary((thrown) => reportError(thrown));
  if (!error && !crash) return module ? <module.default path={route.path.slice(1)} query={route.query} /> : <Loading />;
  return (
    <>
      <PageHeader title={page.title} />
      <Card flush>
        <EmptyState icon="warning" title="This page could not be shown" action={<ReloadButton />}>
          {asError(error ?? crash).message}
        </EmptyState>
      </Card>
    </>
  );
}

function Unavailable({ page }: { page: Page | undefined }) {
  return (
    <>
      <PageHeader title={page?.title ?? "Page not found"} />
      <Card flush>
        <EmptyState
          icon={page ? "lock" : "search"}
          title={page ? "You do not have access to this page" : "There is no page at this address"}
          action={<Button href="#/">Go to the start page</Button>}
        >
          {page ? "An administrator can give you the permission." : "The link may be incomplete or out of date."}
        </EmptyState>
      </Card>
    </>
  );
}

export function Frame() {
  const route = useRoute();
  const main = useRef<HTMLElement>(null);
  const visible = PAGES.filter((page) => page.isVisible());
  const isStart = route.path.length === 0;
  const page = isStart ? visible[0] : PAGES.find(({ id }) => id === route.path[0]);
  const place = href(route.path);
  useLayoutEffect(() => {
    if (isStart && page) navigate(href([page.id]), { replace: true });
  }, [isStart, page]);
  // A new place starts at the top, as a new document would.
  useLayoutEffect(() => {
    scrollTo(0, 0);
    if (!main.current?.contains(document.activeElement)) main.current?.focus({ preventScroll: true });
  }, [place]);
  return (
    <div class="frame">
      <Sidebar pages={visible} current={page} onSkip={() => main.current?.focus()} />
      <main ref={main} class="main" tabIndex={-1}>
        <div class="page">
          <Banner />
          {page?.isVisible() ? <PageContent key={page.id} page={page} route={route} /> : <Unavailable page={page} />}
        </div>
        <div class="panels">
          {useStore(panels).map((Panel) => (
            <Panel key={Panel} />
          ))}
        </div>
      </main>
    </div>
  );
}
