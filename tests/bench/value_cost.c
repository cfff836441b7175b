/* The CPU time that broker/registry/formats takes to check, decode and encode one order with three items, in each format. */
#include "broker/registry/formats/value.h"
#include "common/array.h"

#include <stdio.h>
#include <time.h>

#define ROUNDS 200000

/* In these texts, ' stands for a double quote. */
static const char ORDER[] = "{'id':1234567890123,'customer':'customer-4711@example.com','paid':true,'status':'SHIPPED','items':["
                            "{'sku':'ABC-1001','count':2,'price':19.99},{'sku':'ABC-1002','count':1,'price':5.5},"
                            "{'sku':'XYZ-77','count':12,'price':0.25}],'note':'Leave the parcel at the back door, please.'}";
static const char *const SCHEMAS[] = {
    [SCHEMA_AVRO] =
        "{'type':'record','name':'Order','fields':[{'name':'id','type':'long'},{'name':'customer','type':'string'},"
        "{'name':'paid','type':'boolean'},{'name':'status','type':{'type':'enum','name':'Status','symbols':['NEW','SHIPPED']}},"
        "{'name':'items','type':{'type':'array','items':{'type':'record','name':'Item','fields':[{'name':'sku','type':'string'},"
        "{'name':'count','type':'int'},{'name':'price','type':'double'}]}}},{'name':'note','type':['null','string']}]}",
    [SCHEMA_JSON] = "{'type':'object','required':['id','items'],'additionalProperties':false,'properties':{'id':{'type':'integer'},"
                    "'customer':{'type':'string'},'paid':{'type':'boolean'},'status':{'enum':['NEW','SHIPPED']},"
                    "'items':{'type':'array','items':{'type':'object','properties':{'sku':{'type':'string','pattern':'^[A-Z]+-[0-9]+$'},"
                    "'count':{'type':'integer','minimum':1},'price':{'type':'number'}}}},'note':{'type':['null','string']}}}",
    [SCHEMA_PROTOBUF] = "syntax = 'proto3'; message Order { int64 id = 1; string customer = 2; bool paid = 3; Status status = 4;"
                        "repeated Item items = 5; optional string note = 6; } enum Status { NEW = 0; SHIPPED = 1; }"
                        "message Item { string sku = 1; int32 count = 2; double price = 3; }",
};

static struct slice with_double_quotes(struct arena *arena, const char *text)
{
    char *copy = arena_text(arena, slice_str(text));
    for (char *quote = copy; (quote = strchr(quote, '\''));) *quote = '"';
    return slice_str(copy);
}

static double cpu_ns(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (double)now.tv_sec * 1e9 + (double)now.tv_nsec;
}

static void measure_format(struct arena *arena, enum schema_type type)
{
    struct slice why, json = with_double_quotes(arena, ORDER);
    struct value_error error;
    struct value_frame frame;
    struct schema *schema =
        schema_parse(&(struct schema_source){.type = type, .text = with_double_quotes(arena, SCHEMAS[type])}, arena, &why);
    ASSERT(schema != NULL);
    struct value_codec *codec = value_codec_create(schema);
    struct slice bytes = arena_copy(arena, value_encode(codec, 1, SLICE_NULL, json, &error));
    bool works = bytes.p && value_read_frame(bytes, SLICE_NULL, &frame, &error);
    printf("%-8s %3zu bytes", schema_type_name(type), bytes.n);
    static const char *const calls[] = {"check", "decode", "encode"};
    for (size_t call = 0; call < ARRAY_COUNT(calls); call++) {
        double start_ns = cpu_ns();
        for (int round = 0; works && round < ROUNDS; round++) {
            works = call == 0   ? value_check(codec, &frame, &error)
                    : call == 1 ? value_decode(codec, &frame, &error).p != NULL
                                : value_encode(codec, 1, SLICE_NULL, json, &error).p != NULL;
        }
        ASSERT(works);
        printf(", %s %5.0f ns", calls[call], (cpu_ns() - start_ns) / ROUNDS);
    }
    printf("\n");
    value_codec_destroy(codec);
    schema_destroy(schema);
}

int main(void)
{
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    for (size_t type = 0; type < ARRAY_COUNT(SCHEMAS); type++) measure_format(&arena, (enum schema_type)type);
    arena_deinit(&arena);
    return 0;
}
