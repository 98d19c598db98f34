/* Parses the files of a schema, and resolves $ref by the names of references, $id, anchors and JSON pointers. */
#include "common/base/url.h"
#include "common/json/json_text.h"
#include "common/schema/json/model.h"

#define URI_MAX 4096

/* One table holds all that references look up:
 *
 *     scope         name               value
 *     NULL          a URI              its resource
 *     a resource    an anchor          its node
 *     JSON          null               its node
 *     JSON          a name or index    the child, once a pointer has led through the parent */
struct js_symbol {
    const void *scope;
    struct string name;
    const void *value;
};

static uint64_t symbol_hash(const struct js_symbol *symbol)
{
    return hash_u64((uintptr_t)symbol->scope) ^
           (symbol->name.size > 0 ? hash_keyed(symbol->name.data, symbol->name.size) : 0);
}

static bool is_same_symbol(const void *value, const void *key)
{
    const struct js_symbol *a = value;
    const struct js_symbol *b = key;

    return a->scope == b->scope && (a->name.data == NULL) == (b->name.data == NULL) && string_equal(a->name, b->name);
}

static const void *look_up(const struct js_compiler *compiler, const void *scope, struct string name)
{
    const struct js_symbol key = {scope, name, NULL};
    const struct js_symbol *found = map_find(&compiler->symbols, symbol_hash(&key), is_same_symbol, &key);

    return found != NULL ? found->value : NULL;
}

/* The first definition stays. */
static void define(struct js_compiler *compiler, const void *scope, struct string name, const void *value)
{
    struct js_symbol *symbol =
        look_up(compiler, scope, name) == NULL ? js_allocate(compiler, 1, sizeof(*symbol)) : NULL;

    if (symbol != NULL) {
        *symbol = (struct js_symbol){scope, name, value};
        map_insert(&compiler->symbols, symbol_hash(symbol), symbol);
    }
}

/* Returns what precedes the first separator, and leaves what follows it; null if there is none. */
static struct string cut_at(struct string *text, char separator)
{
    const char *at = text->size > 0 ? memchr(text->data, separator, text->size) : NULL;
    const struct string head = {text->data, at != NULL ? (size_t)(at - text->data) : text->size};

    *text = at != NULL ? (struct string){at + 1, text->size - head.size - 1} : STRING_NULL;
    return head;
}

static void drop_last_segment(struct buffer *uri, size_t least)
{
    while (uri->size > least && uri->data[uri->size - 1] != '/') {
        uri->size--;
    }
}

/* `relative` is not empty, and neither has a fragment. */
static struct string join_uri(struct js_compiler *compiler, struct string base, struct string relative)
{
    struct buffer *uri = &compiler->scratch;

    if (memchr(relative.data, ':', relative.size) != NULL || base.size > URI_MAX) {
        return relative;
    }
    const char *scheme_end = memmem(base.data, base.size, "://", 3);
    size_t path = scheme_end != NULL ? (size_t)(scheme_end - base.data) + 3 : 0;

    while (path > 0 && path < base.size && base.data[path] != '/') {
        path++;
    }
    buffer_append(uri, base.data, relative.data[0] == '/' ? path : base.size);
    drop_last_segment(uri, path);
    if (path > 0 && uri->size == path && relative.data[0] != '/') {
        json_append_char(uri, '/');
    }
    while (relative.data != NULL) {
        const struct string segment = cut_at(&relative, '/');

        if (string_is(segment, "..") && uri->size > path + 1) {
            uri->size--;
            drop_last_segment(uri, path);
        } else if (!string_is(segment, ".")) {
            buffer_append(uri, segment.data, segment.size + (relative.data != NULL ? 1 : 0));
        }
    }
    return js_keep_scratch(compiler);
}

static enum js_draft draft_of(const struct json_value *json, enum js_draft inherited)
{
    static const char *const marks[] = {"", "draft-04", "draft-06", "draft-07", "2019-09", "2020-12"};
    const struct string uri = schema_member_text(json, "$schema");

    for (enum js_draft draft = JS_DRAFT_4; draft <= JS_DRAFT_2020 && uri.size > 0; draft++) {
        if (memmem(uri.data, uri.size, marks[draft], strlen(marks[draft])) != NULL) {
            return draft;
        }
    }
    return inherited;
}

const struct js_node *js_declared(const struct js_compiler *compiler, const struct json_value *json)
{
    return look_up(compiler, json, STRING_NULL);
}

void js_declare(struct js_compiler *compiler, struct js_node *node, const struct json_value *json)
{
    const struct js_resource *outer = node->resource;
    struct string anchors[] = {schema_member_text(json, outer->draft == JS_DRAFT_4 ? "id" : "$id"),
                               schema_member_text(json, "$anchor"), schema_member_text(json, "$dynamicAnchor")};
    const struct string uri = cut_at(&anchors[0], '#');
    struct js_resource *own = uri.size > 0 ? js_allocate(compiler, 1, sizeof(*own)) : NULL;

    define(compiler, json, STRING_NULL, node);
    if (own != NULL) {
        *own = (struct js_resource){join_uri(compiler, outer->uri, uri), json, draft_of(json, outer->draft),
                                    outer->strict};
        define(compiler, NULL, own->uri, own);
        compiler->resources += outer->root != json ? 1 : 0;
        node->resource = own;
    }
    for (size_t i = 0; i < ARRAY_COUNT(anchors); i++) {
        if (anchors[i].size > 0) {
            define(compiler, node->resource, anchors[i], node);
        }
    }
}

static struct string unescape_step(struct js_compiler *compiler, struct string step)
{
    for (size_t i = 0; i < step.size; i++) {
        const char *at = step.data + i;
        const int escaped = url_read_escape((struct string){at, step.size - i});
        char c = *at;

        if (escaped >= 0) {
            c = (char)escaped;
            i += 2;
        } else if (c == '~' && i + 1 < step.size && (at[1] == '0' || at[1] == '1')) {
            c = at[1] == '0' ? '~' : '/';
            i++;
        }
        json_append_char(&compiler->scratch, c);
    }
    return js_keep_scratch(compiler);
}

static const struct json_value *child_at(struct js_compiler *compiler, const struct json_value *parent,
                                         struct string step)
{
    const bool array = parent->kind == JSON_ARRAY;
    size_t index = 0;

    if (parent->first != NULL && look_up(compiler, parent, array ? STRING("0") : parent->first->name) == NULL) {
        for (const struct json_value *child = parent->first; child != NULL; child = child->next) {
            if (array) {
                json_append_uint64(&compiler->scratch, index++);
            }
            define(compiler, parent, array ? js_keep_scratch(compiler) : child->name, child);
        }
    }
    return look_up(compiler, parent, unescape_step(compiler, step));
}

static const struct js_node *find_target(struct js_compiler *compiler, const struct js_resource *base,
                                         struct string reference)
{
    struct string fragment = reference;
    const struct string uri = cut_at(&fragment, '#');
    const struct js_resource *resource =
        uri.size > 0 ? look_up(compiler, NULL, join_uri(compiler, base->uri, uri)) : base;

    resource = resource != NULL ? resource : look_up(compiler, NULL, uri);
    const struct js_node *root = resource != NULL ? js_declared(compiler, resource->root) : NULL;

    if (root == NULL || fragment.size == 0) {
        return root;
    }
    if (fragment.data[0] != '/') {
        return look_up(compiler, root->resource, fragment);
    }
    const struct json_value *json = resource->root;

    (void)cut_at(&fragment, '/');
    while (json != NULL && fragment.data != NULL) {
        json = child_at(compiler, json, cut_at(&fragment, '/'));
    }
    return json != NULL ? js_compile(compiler, json, (struct js_node){.resource = root->resource, .step = reference})
                        : NULL;
}

static void resolve_reference(struct js_compiler *compiler, struct js_rule *rule, const struct js_node *root)
{
    const struct js_node *target = find_target(compiler, rule->owner->resource, rule->text);
    const struct js_node *top = rule->owner;
    char place[JS_PLACE_SIZE];

    /* Generators give subschemas an $id, and still mean the file by "#". */
    while (target == NULL && top->parent != NULL) {
        top = top->parent;
    }
    target = target != NULL ? target : find_target(compiler, top->resource, rule->text);
    rule->items = js_allocate(compiler, 2, sizeof(*rule->items));
    if (rule->items == NULL) {
        return;
    }
    rule->items[0] = (struct js_item){STRING(""), target};
    rule->items[1] = (struct js_item){STRING(""), root};
    if (target != NULL && (rule->keyword == JS_REF || compiler->resources == 1)) {
        rule->keyword = JS_REF;
        rule->text = STRING_NULL;
        rule->count = 1;
        return;
    }
    /* Any resource on the way from the root can redirect a dynamic reference, so it depends on the whole schema. */
    rule->keyword = JS_DYNAMIC_REF;
    rule->count = target != NULL ? 2 : 0;
    /* Validators have the drafts' own schemas built in. */
    if (target == NULL && rule->owner->resource->strict &&
        memmem(rule->text.data, rule->text.size, "//json-schema.org/", strlen("//json-schema.org/")) == NULL) {
        compiler->status = schema_fail(compiler->problem, STATUS_INVALID,
                                       "at %s, the $ref \"%.*s\" is in neither the schema nor its references",
                                       js_place(rule->owner, place), EXCERPT(rule->text));
        schema_tree_locate(compiler->text, rule->json->source.data, compiler->problem);
    }
}

static void read_file(struct js_compiler *compiler, const struct schema_file *file, struct js_resource *resource)
{
    struct string name = file->name;
    struct json_value *json;

    compiler->status = schema_tree_read(file->text, compiler->arena, &json, compiler->problem);
    if (compiler->status == STATUS_OK) {
        compiler->status = schema_tree_clean(json, compiler->problem);
        name = cut_at(&name, '#');
        resource->uri = name.size > 0 ? join_uri(compiler, STRING(""), name) : STRING("");
        resource->root = json;
        resource->draft = draft_of(json, JS_DRAFT_UNKNOWN);
        define(compiler, NULL, resource->uri, resource);
        define(compiler, NULL, name, resource);
    }
}

enum status js_parse(const struct schema_file *files, size_t count, bool strict, struct js_schema *schema,
                     struct schema_problem *problem)
{
    struct js_compiler compiler = {.arena = &schema->arena, .problem = problem, .resources = count};
    struct js_resource *resources = arena_need(compiler.arena, count, sizeof(*resources));

    compiler.text = files[count - 1].text;
    map_init(&compiler.symbols);
    /* The names of all files are defined first, so that no $id takes one of them. */
    for (size_t i = 0; i < count && compiler.status == STATUS_OK; i++) {
        read_file(&compiler, &files[i], &resources[i]);
        if (compiler.status != STATUS_OK && i + 1 < count) {
            schema_fail(problem, compiler.status, "in the reference %.*s: %s", EXCERPT(files[i].name), problem->text);
        }
    }
    for (size_t i = 0; i < count && compiler.status == STATUS_OK; i++) {
        buffer_append_format(&compiler.scratch, "%.*s#", STRING_ARGS(resources[i].uri));
        const struct js_node origin = {.resource = &resources[i], .step = js_keep_scratch(&compiler)};

        resources[i].strict = strict && i + 1 == count;
        schema->json = resources[i].root;
        schema->root = js_compile(&compiler, schema->json, origin);
    }
    while (compiler.references != NULL && compiler.status == STATUS_OK) {
        struct js_rule *rule = compiler.references;

        compiler.references = rule->next_reference;
        resolve_reference(&compiler, rule, schema->root);
    }
    map_deinit(&compiler.symbols);
    buffer_deinit(&compiler.scratch);
    return compiler.status;
}
