$(foreach f,avro json protobuf,$(B)/tests/fuzz/fuzz_schema_$(f)): $(B)/tests/fuzz/schema_rules.o
