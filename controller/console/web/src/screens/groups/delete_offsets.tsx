// The form that deletes a group's offsets for a topic that it no longer reads.
import { useState } from "preact/hooks";
import { send } from "../../api/client";
import type { Schema } from "../../api/types";
import { type Closable, FormDialog } from "../../ui/dialog";
import { Select } from "../../ui/form";

/** The group's topics of which no member has a partition. */
export function unreadTopics({ group, members }: Schema<"GroupDetail">): string[] {
    const assigned = new Set(members.flatMap((member) => member.assignment.map((each) => each.topic)));
    return (group.topics ?? []).filter((topic) => !assigned.has(topic));
}

export function DeleteOffsets({ id, topics, onClose }: { id: string; topics: string[] } & Closable) {
    const [topic, setTopic] = useState(topics[0] ?? "");
    const remove = async () => {
        await send("delete", "/group/offsets", { query: { id, topic } });
        return `Deleted the offsets for ${topic}.`;
    };
    return (
        <FormDialog title="Delete a topic's offsets" verb="Delete offsets" danger action={remove} onClose={onClose}>
            <Select label="Topic" options={topics} value={topic} onChange={setTopic} />
            <p>
                The topic no longer counts as lag. If the group reads it again, it starts where its auto.offset.reset
                says.
            </p>
        </FormDialog>
    );
}
