// The settings of a topic or a node, each with the source of its value.
import { useState } from "preact/hooks";
import type { Source } from "../api/client";
import type { QueryOf, Result, Schema } from "../api/types";
import { bytes, durationMs, parseInteger } from "../text/format";
import { visible } from "../text/visible";
import { Action } from "../ui/action";
import { type Closable, FormDialog } from "../ui/dialog";
import { Field, type FormValue } from "../ui/form";
import { type Columns, List } from "../ui/list";
import { Notice } from "../ui/states";
import { Name, NOTHING, Text } from "../ui/text";

type Setting = Schema<"Setting">;
type Preview = Schema<"SettingsChanged">;
type Values = Record<string, string | null>;
type SettingsPath = "/topics/{topic}/settings";

interface SettingsProps {
    /** Such as "topic orders". */
    of: string;
    /** The source of the values that were set for this very object, and so can be reset here. */
    own: Setting["source"];
    source: (query: QueryOf<SettingsPath>) => Source<Result<"get", SettingsPath>>;
    change: (body: { settings: Values; validate_only?: boolean }) => Promise<Preview>;
    refusal?: string;
}

const SOURCES: Record<Setting["source"], string> = {
    topic: "This topic",
    node: "This node",
    cluster: "All nodes",
    file: "Server file",
    default: "Default",
};

/** `7 d` for 604800000 in a setting whose name says that it is a time or a size. */
function readable(name: string, value: string): string | undefined {
    const number = parseInteger(value) ?? 0;
    if (!/\.(ms|bytes)$/.test(name) || number < 1000) return undefined;
    return number >= 2n ** 63n - 1n ? "no limit" : name.endsWith(".ms") ? durationMs(number) : bytes(number);
}

function Value({ setting, value }: { setting: Setting; value: string | null }) {
    if (value === null)
        return setting.sensitive && setting.source !== "default" ? <i class="muted">secret</i> : NOTHING;
    return (
        <span class="inline">
            <Name value={value} />
            <span class="muted">{readable(setting.name, value)}</span>
        </span>
    );
}

type ChangeProps = { setting: Setting } & Pick<SettingsProps, "of" | "change">;

/** The server's words for the old and the new values. */
export const changesText = ({ changes }: Preview) => changes.map(({ text }) => `${visible(text)}.`).join(" ");

/** A change that deletes records is previewed when it is submitted, and made when it is submitted again. */
function useChange({ of, change }: ChangeProps) {
    const [shown, show] = useState<{ key: string; preview: Preview }>();
    const submit = async (settings: Values) => {
        const key = JSON.stringify(settings);
        if (shown?.key !== key) {
            const preview = await change({ settings, validate_only: true });
            if (preview.warning) return void show({ key, preview });
        }
        return `Changed ${of}. ${changesText(await change({ settings }))}`;
    };
    const notice = shown && (
        <Notice tone="bad">
            {changesText(shown.preview)} {shown.preview.warning}
        </Notice>
    );
    return { submit, notice, forget: () => show(undefined) };
}

function Edit({ onClose, ...props }: ChangeProps & Closable) {
    const { setting, of } = props;
    const { submit, notice, forget } = useChange(props);
    const save = (value: FormValue) => submit({ [setting.name]: value("value") });
    return (
        <FormDialog
            title={`Change a setting of ${of}`}
            verb={notice ? "Save and delete records" : "Save"}
            danger={!!notice}
            action={save}
            onInput={forget}
            onClose={onClose}
        >
            <Field
                label={visible(setting.name)}
                name="value"
                {...(setting.sensitive ? { type: "password" } : { type: "text" })}
                defaultValue={setting.value ?? ""}
                hint={setting.documentation}
            />
            <dl class="facts">
                <dt>Now</dt>
                <dd>
                    <Value setting={setting} value={setting.value} />
                </dd>
                <dt>Default</dt>
                <dd>
                    <Value setting={setting} value={setting.default} />
                </dd>
            </dl>
            {notice}
        </FormDialog>
    );
}

function Reset({ onClose, ...props }: ChangeProps & Closable) {
    const { setting, of } = props;
    const { submit, notice } = useChange(props);
    return (
        <FormDialog
            title={`Reset ${visible(setting.name)}?`}
            verb={notice ? "Reset and delete records" : "Reset"}
            danger
            action={() => submit({ [setting.name]: null })}
            onClose={onClose}
        >
            <p>
                This removes the value <Text value={setting.value ?? ""} /> from {of}. The cluster's value or the
                default applies instead.
            </p>
            {notice}
        </FormDialog>
    );
}

function Changes({ setting, own, refusal, ...props }: SettingsProps & { setting: Setting }) {
    if (setting.mirrored) return <span class="muted">Follows the source</span>;
    if (setting.cluster_wide && setting.source !== own) return <span class="muted">Only for the whole cluster</span>;
    if (setting.read_only) return <span class="muted">Needs a restart</span>;
    return (
        <>
            {setting.source === own && (
                <Action label="Reset" of={setting.name} refusal={refusal}>
                    {(close) => <Reset {...props} setting={setting} onClose={close} />}
                </Action>
            )}
            {!setting.cluster_wide && (
                <Action label="Edit" of={setting.name} refusal={refusal}>
                    {(close) => <Edit {...props} setting={setting} onClose={close} />}
                </Action>
            )}
        </>
    );
}

export function Settings(props: SettingsProps) {
    const name = (setting: Setting) => (
        <span title={setting.documentation ?? undefined} class={setting.source === "default" ? undefined : "strong"}>
            <Text value={setting.name} />
        </span>
    );
    const origin = ({ source }: Setting) => (
        <span class={source === "default" ? "muted" : "tag info"}>{SOURCES[source]}</span>
    );
    const overridden = (setting: Setting) =>
        setting.source === "default" ? "" : <Value setting={setting} value={setting.default} />;
    const columns: Columns<SettingsPath> = [
        { title: "Setting", sort: "name", kind: "wrap", cell: name },
        { title: "Value", cell: (setting) => <Value setting={setting} value={setting.value} /> },
        { title: "Source", sort: "source", cell: origin },
        { title: "Default", cell: overridden },
        { title: "Actions", kind: "actions", cell: (setting) => <Changes {...props} setting={setting} /> },
    ];
    return <List noun="setting" source={props.source} columns={columns} rowKey={(row) => row.name} sort="source" />;
}
