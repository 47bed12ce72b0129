// Remotes and event targets, which the admin API treats alike.
import { type Admin, admin, can } from "../../../api";
import { delay, type Load, sentence, usePoll } from "../../../lib";

export type Service = (Admin["ListedTarget"] | Admin["ListedRemote"]) & Partial<Pick<Admin["ListedRemote"], "settings">>;

export interface ServiceSetting {
  name: string;
  label: string;
  type?: "password";
  required?: boolean;
  placeholder?: string;
}

export interface Protocol {
  value: string;
  label: string;
  urlExample: string;
  urlHint?: string;
  settings: ServiceSetting[];
}

export interface ServiceKind {
  noun: "remote" | "target";
  title: string;
  description: string;
  writeAction: string;
  protocols: [Protocol, ...Protocol[]];
  settingsExample: string;
}

export type Services = Load<Service[]> & { kind: ServiceKind };

const TEST_POLL_MS = 500;
const TEST_POLLS_MAX = 180;

async function listServices({ noun }: ServiceKind, signal?: AbortSignal): Promise<Service[]> {
  return can("cairn:SettingRead") ? admin.list(`${noun}s`, `${noun}s`, {}, signal) : [];
}

export function useServices(kind: ServiceKind): Services {
  return { ...usePoll((signal) => listServices(kind, signal), [kind]), kind };
}

/** A gateway runs the test in the background, and reports in the list. */
export async function testService(kind: ServiceKind, name: string): Promise<void> {
  const asked = await admin.post(`${kind.noun}s/test`, { name });
  for (let poll = 0; poll < TEST_POLLS_MAX; poll++) {
    await delay(TEST_POLL_MS);
    const service = (await listServices(kind)).find((found) => found.name === name);
    if (!service) throw new Error(`The ${kind.noun} was removed during the test.`);
    if (service.tests_made < asked.tests_asked) continue;
    if (service.test_error) throw new Error(`The test of ${name} failed. ${sentence(service.test_error)}`);
    return;
  }
  throw new Error("No gateway ran the test in time. Check that the gateways are running.");
}
