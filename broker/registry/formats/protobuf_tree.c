/* The tree of declarations, and what is known without being declared: scalar types, standard options and built-in files. */
#include "broker/registry/formats/protobuf_internal.h"
#include "common/array.h"

const char *const pb_label_names[] = {"", "optional", "required", "repeated", NULL};
const char *const pb_scalar_names[] = {"", "double", "float", "int64",  "uint64", "int32",    "fixed64",  "fixed32", "bool",   "string",
                                       "", "",       "bytes", "uint32", "",       "sfixed32", "sfixed64", "sint32",  "sint64", NULL};

int pb_scalar(struct slice name)
{
    int number = word_index(pb_scalar_names, name);
    return number > 0 ? number : 0;
}

struct pb_node *pb_add_node(struct work *work, struct pb_node *parent, enum pb_kind kind, struct slice name)
{
    struct pb_node *node = WORK_NEW(work, struct pb_node);
    node->kind = kind;
    node->name = name;
    if (parent) items_add(work, &parent->children, node);
    return node;
}

struct pb_option *pb_add_option(struct work *work, struct items *options, struct slice name, enum pb_value_kind kind, struct slice text)
{
    struct pb_option *option = WORK_NEW(work, struct pb_option);
    *option = (struct pb_option){.name = name, .kind = kind, .text = text};
    if (options) items_add(work, options, option);
    return option;
}

struct items pb_children(struct work *work, const struct pb_node *node, enum pb_kind kind)
{
    struct items found = {0};
    ITEMS_FOR_EACH (work, node->children, struct pb_node, child) {
        if (child->kind == kind) items_add(work, &found, child);
    }
    return found;
}

const struct pb_option *pb_option_named(struct work *work, struct items options, const char *name)
{
    const struct pb_option *found = NULL;
    ITEMS_FOR_EACH (work, options, const struct pb_option, option) {
        if (work_same(work, option->name, slice_str(name)) && !option->in_parentheses) found = option;
    }
    return found;
}

int pb_order_of_numbers(const void *a, const void *b)
{
    const struct pb_node *one = a, *other = b;
    return one->number != other->number ? (one->number > other->number ? 1 : -1) : slice_compare(one->name, other->name);
}

bool pb_map_types(const struct pb_node *field, const struct pb_type **key, const struct pb_type **value)
{
    const struct pb_node *entry = field->other.name.p ? NULL : field->type.target;
    bool has_entry = entry && entry->key;
    *key = has_entry ? &entry->key->type : &field->other;
    *value = has_entry ? &entry->value->type : &field->type;
    return (*key)->name.p != NULL;
}

#define CONSTANTS(...)                                                                                                                     \
    .as = PB_AS_ENUM, .constants = (const char *const[]) { __VA_ARGS__, NULL }
#define BOOLEAN .as = PB_AS_BOOL
#define STRING  .as = PB_AS_STRING
#define END                                                                                                                                \
    {                                                                                                                                      \
        .name = NULL                                                                                                                       \
    }
#define META(name)                                                                                                                         \
    {                                                                                                                                      \
        "confluent." name "_meta", PB_META_NUMBER, .as = PB_AS_MESSAGE, .fields = pb_meta                                                  \
    }

#define FEATURES(number) {PB_FEATURES, (number), .as = PB_AS_MESSAGE, .fields = pb_features}

/* clang-format off */
static const struct pb_known_option pb_features[] = {
    {"field_presence", 1, CONSTANTS("", "EXPLICIT", "IMPLICIT", "LEGACY_REQUIRED")}, {"enum_type", 2, CONSTANTS("", "OPEN", "CLOSED")},
    {"repeated_field_encoding", 3, CONSTANTS("", "PACKED", "EXPANDED")}, {"utf8_validation", 4, CONSTANTS("", "", "VERIFY", "NONE")},
    {"message_encoding", 5, CONSTANTS("", "LENGTH_PREFIXED", "DELIMITED")},
    {"json_format", 6, CONSTANTS("", "ALLOW", "LEGACY_BEST_EFFORT")}, END};
static const struct pb_known_option pb_parameter[] = {{"key", 1, STRING}, {"value", 2, STRING}, END};
static const struct pb_known_option pb_rule[] = {{"name", 1, STRING}, {"doc", 2, STRING}, {"expr", 3, STRING}, {"sql", 4, STRING}, END};
static const struct pb_known_option pb_meta[] = {
    {"doc", 1, STRING}, {"params", 2, .as = PB_AS_MESSAGE, .is_repeated = true, .fields = pb_parameter},
    {"tags", 3, STRING, .is_repeated = true}, {"rules", 4, .as = PB_AS_MESSAGE, .is_repeated = true, .fields = pb_rule}, END};

static const struct pb_known_option pb_file_options[] = {
    {"java_package", 1, STRING}, {"java_outer_classname", 8, STRING}, {"java_multiple_files", 10, BOOLEAN},
    {"java_generate_equals_and_hash", 20, BOOLEAN}, {"java_string_check_utf8", 27, BOOLEAN},
    {"optimize_for", 9, CONSTANTS("", "SPEED", "CODE_SIZE", "LITE_RUNTIME")}, {"go_package", 11, STRING},
    {"cc_generic_services", 16, BOOLEAN}, {"java_generic_services", 17, BOOLEAN}, {"py_generic_services", 18, BOOLEAN},
    {"deprecated", 23, BOOLEAN}, {"cc_enable_arenas", 31, BOOLEAN}, {"objc_class_prefix", 36, STRING}, {"csharp_namespace", 37, STRING},
    {"swift_prefix", 39, STRING}, {"php_class_prefix", 40, STRING}, {"php_namespace", 41, STRING}, {"php_metadata_namespace", 44, STRING},
    {"ruby_package", 45, STRING}, FEATURES(50), META("file"), END};
static const struct pb_known_option pb_message_options[] = {
    {"no_standard_descriptor_accessor", 2, BOOLEAN}, {"deprecated", 3, BOOLEAN}, {"map_entry", 7, BOOLEAN}, FEATURES(12), META("message"), END};
static const struct pb_known_option pb_field_options[] = {
    {"ctype", 1, CONSTANTS("STRING", "CORD", "STRING_PIECE")}, {"packed", 2, BOOLEAN},
    {"jstype", 6, CONSTANTS("JS_NORMAL", "JS_STRING", "JS_NUMBER")}, {"deprecated", 3, BOOLEAN}, {"debug_redact", 16, BOOLEAN},
    {"retention", 17, CONSTANTS("RETENTION_UNKNOWN", "RETENTION_RUNTIME", "RETENTION_SOURCE")}, FEATURES(21), META("field"), END};
static const struct pb_known_option pb_enum_options[] = {
    {"allow_alias", 2, BOOLEAN}, {"deprecated", 3, BOOLEAN}, FEATURES(7), META("enum"), END};
static const struct pb_known_option pb_constant_options[] = {
    {"deprecated", 1, BOOLEAN}, {"debug_redact", 3, BOOLEAN}, META("enum_value"), END};
static const struct pb_known_option pb_service_options[] = {{"deprecated", 33, BOOLEAN}, END};
static const struct pb_known_option pb_rpc_options[] = {
    {"deprecated", 33, BOOLEAN}, {"idempotency_level", 34, CONSTANTS("IDEMPOTENCY_UNKNOWN", "NO_SIDE_EFFECTS", "IDEMPOTENT")}, END};
/* clang-format on */

const struct pb_known_option *pb_known_options(enum pb_kind kind)
{
    static const struct pb_known_option *const lists[] = {
        [PB_FILE] = pb_file_options,         [PB_MESSAGE] = pb_message_options, [PB_FIELD] = pb_field_options, [PB_ENUM] = pb_enum_options,
        [PB_CONSTANT] = pb_constant_options, [PB_SERVICE] = pb_service_options, [PB_RPC] = pb_rpc_options,
    };
    return lists[kind];
}

/* A comparison needs only the names, because these types never change in a way that breaks a reader. Those that records hold have their
 * fields, and so has Meta, because options are merged by them. */
struct items pb_built_in_files(struct work *work)
{
    static const char *const texts[] = {
        "syntax = 'proto3'; package google.protobuf; message Any{string type_url=1; bytes value=2;} message Duration{int64 seconds=1;"
        "int32 nanos=2;} message Timestamp{int64 seconds=1; int32 nanos=2;} message Empty{} message FieldMask{repeated string paths=1;}"
        "message SourceContext{string file_name=1;} message Struct{map<string, Value> fields=1;}"
        "message ListValue{repeated Value values=1;} enum NullValue{NULL_VALUE=0;} message Value{oneof kind{NullValue null_value=1;"
        "double number_value=2; string string_value=3; bool bool_value=4; Struct struct_value=5; ListValue list_value=6;}}"
        "message DoubleValue{double value=1;} message FloatValue{float value=1;} message Int64Value{int64 value=1;}"
        "message UInt64Value{uint64 value=1;} message Int32Value{int32 value=1;} message UInt32Value{uint32 value=1;}"
        "message BoolValue{bool value=1;} message StringValue{string value=1;} message BytesValue{bytes value=1;} message Api{}"
        "message Method{} message Mixin{} message Type{} message Field{enum Kind{} enum Cardinality{}} message Enum{} message EnumValue{}"
        "message Option{} enum Syntax{} message FileDescriptorSet{} message FileDescriptorProto{} message DescriptorProto{}"
        "message OneofDescriptorProto{} message FieldDescriptorProto{enum Type{} enum Label{}} message EnumDescriptorProto{}"
        "message EnumValueDescriptorProto{} message ServiceDescriptorProto{} message MethodDescriptorProto{} message FileOptions{}"
        "message MessageOptions{} message FieldOptions{} message OneofOptions{} message EnumOptions{} message EnumValueOptions{}"
        "message ServiceOptions{} message MethodOptions{} message ExtensionRangeOptions{} message UninterpretedOption{}"
        "message SourceCodeInfo{} message GeneratedCodeInfo{} message FeatureSet{} message FeatureSetDefaults{} enum Edition{}",
        "syntax = 'proto3'; package google.type; enum CalendarPeriod{CALENDAR_PERIOD_UNSPECIFIED=0; DAY=1; WEEK=2; FORTNIGHT=3; MONTH=4;"
        "QUARTER=5; HALF=6; YEAR=7;} message Color{float red=1; float green=2; float blue=3; google.protobuf.FloatValue alpha=4;}"
        "message Date{int32 year=1; int32 month=2; int32 day=3;} message DateTime{int32 year=1; int32 month=2; int32 day=3;"
        "int32 hours=4; int32 minutes=5; int32 seconds=6; int32 nanos=7; oneof time_offset{google.protobuf.Duration utc_offset=8;"
        "TimeZone time_zone=9;}} message TimeZone{string id=1; string version=2;} enum DayOfWeek{DAY_OF_WEEK_UNSPECIFIED=0; MONDAY=1;"
        "TUESDAY=2; WEDNESDAY=3; THURSDAY=4; FRIDAY=5; SATURDAY=6; SUNDAY=7;} message Decimal{string value=1;}"
        "message Expr{string expression=1; string title=2; string description=3; string location=4;} message Fraction{int64 numerator=1;"
        "int64 denominator=2;} message Interval{google.protobuf.Timestamp start_time=1; google.protobuf.Timestamp end_time=2;}"
        "message LatLng{double latitude=1; double longitude=2;} message Money{string currency_code=1; int64 units=2; int32 nanos=3;}"
        "enum Month{MONTH_UNSPECIFIED=0; JANUARY=1; FEBRUARY=2; MARCH=3; APRIL=4; MAY=5; JUNE=6; JULY=7; AUGUST=8; SEPTEMBER=9;"
        "OCTOBER=10; NOVEMBER=11; DECEMBER=12;} message PhoneNumber{message ShortCode{string region_code=1; string number=2;}"
        "oneof kind{string e164_number=1; ShortCode short_code=2;} string extension=3;} message PostalAddress{int32 revision=1;"
        "string region_code=2; string language_code=3; string postal_code=4; string sorting_code=5; string administrative_area=6;"
        "string locality=7; string sublocality=8; repeated string address_lines=9; repeated string recipients=10;"
        "string organization=11;} message Quaternion{double x=1; double y=2; double z=3; double w=4;} message TimeOfDay{int32 hours=1;"
        "int32 minutes=2; int32 seconds=3; int32 nanos=4;}",
        "syntax = 'proto3'; package confluent.type; message Decimal{bytes value=1; uint32 precision=2; int32 scale=3;} message Variant{}",
        "syntax = 'proto3'; package confluent; message Rule{}"
        "message Meta{string doc = 1; map<string, string> params = 2; repeated string tags = 3; repeated Rule rules = 4;}"
        "extend google.protobuf.FileOptions{Meta file_meta = 1088;} extend google.protobuf.MessageOptions{Meta message_meta = 1088;}"
        "extend google.protobuf.FieldOptions{Meta field_meta = 1088;} extend google.protobuf.EnumOptions{Meta enum_meta = 1088;}"
        "extend google.protobuf.EnumValueOptions{Meta enum_value_meta = 1088;}",
    };
    struct items files = {0};
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        struct pb_node *file = pb_parse_text(work, slice_str(texts[i]));
        file->is_built_in = true;
        items_add(work, &files, file);
    }
    return files;
}
