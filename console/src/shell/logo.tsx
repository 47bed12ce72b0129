import file from "../logo.svg";

export function Logo({ size }: { size: number }) {
  return <img src={new URL(file, import.meta.url).href} alt="" width={size} height={size} />;
}
