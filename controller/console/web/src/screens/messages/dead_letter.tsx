// What can be done with one dead letter: return it to its queue, corrected or not, or discard it.
import { send } from "../../api/client";
import type { Schema } from "../../api/types";
import { visible } from "../../text/visible";
import { Action } from "../../ui/action";
import { FormDialog } from "../../ui/dialog";
import { Notice } from "../../ui/states";
import { Text } from "../../ui/text";
import { STANDBY_REFUSAL } from "../groups/dead_letters";
import { MessageForm, type SendQuery } from "./produce";
import type { Reader } from "./read";

type Message = Schema<"Message">;

/** As in a redrive: the queue's own headers, and the times that would delay or expire the record again. */
const DROPPED_HEADER = /^(__dlq\.errors\.|millrace-(delay|deliver-at|ttl|expire-at)$)/;

/** The texts of common/batch/dead_letter.h. */
const REASONS = new Map([
    ["Offset rejected by client.", "rejected"],
    ["Offset expired before it was accepted.", "expired"],
    ["Offset delivery count exceeded the threshold.", "out of attempts"],
]);

/** Why a dead letter failed, by its header; undefined for another message. */
export function deadReason({ headers, dead_letter }: Message): string | undefined {
    const text = headers.findLast(({ key }) => key?.data === "__dlq.errors.message")?.value?.data;
    return text === undefined ? dead_letter && "see its headers" : (REASONS.get(text) ?? text);
}

interface LetterProps {
    topic: Schema<"Topic">;
    message: Message;
    letter: NonNullable<Message["dead_letter"]>;
    files: Reader["files"];
    refusal?: string;
    editRefusal?: string;
}

export function DeadLetterActions({ topic, message, letter, files, editRefusal, ...props }: LetterProps) {
    if (letter.resolved)
        return (
            <Notice tone="info">
                This dead letter was {letter.outcome ?? "returned or discarded"}. No redrive returns it.
            </Notice>
        );
    const refusal = topic.mirror ? STANDBY_REFUSAL : props.refusal;
    const query = { id: letter.queue, partition: message.partition, offset: message.offset };
    const headers = message.headers.filter(({ key }) => !DROPPED_HEADER.test(key?.data ?? ""));
    const giveBack = async (body: Schema<"NewMessage">, options: SendQuery) => {
        const stored = await send("post", "/queue/dead-letter", {
            query: { ...query, ...options, topic: letter.topic },
            body,
        });
        return `Returned to ${letter.topic}, partition ${stored.partition}, offset ${stored.offset}.`;
    };
    const discard = async () => {
        await send("delete", "/queue/dead-letter", { query });
        return "Discarded the dead letter.";
    };
    return (
        <div class="buttons">
            <Action label="Discard" refusal={refusal}>
                {(close) => (
                    <FormDialog
                        title="Discard this dead letter?"
                        verb="Discard"
                        danger
                        action={discard}
                        onClose={close}
                    >
                        <p>
                            It will not return to <Text value={letter.queue} max={250} />. The other dead letters stay.
                        </p>
                    </FormDialog>
                )}
            </Action>
            <Action label="Edit and return" primary refusal={refusal ?? editRefusal}>
                {(close) => (
                    <MessageForm
                        title={`Return to ${visible(letter.topic)}`}
                        verb="Return"
                        original={{ ...message, headers, partition: letter.partition }}
                        files={files}
                        onSend={giveBack}
                        onClose={close}
                    >
                        {!message.key && !message.value && (
                            <Notice tone="warn">This dead letter has no copy of the record's key and value.</Notice>
                        )}
                        {letter.topic !== letter.queue && (
                            <Notice tone="warn">
                                Check the topic: its name is from a header that any writer of {topic.name}
                                may have set.
                            </Notice>
                        )}
                    </MessageForm>
                )}
            </Action>
        </div>
    );
}
