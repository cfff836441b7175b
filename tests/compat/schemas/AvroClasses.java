import java.io.File;
import java.util.Arrays;
import org.apache.avro.compiler.specific.SpecificCompiler;

/** AvroClasses FOLDER SCHEMA...: writes the Java classes that Avro's Maven plugin would generate. */
public class AvroClasses
{
    public static void main(String[] arguments) throws Exception
    {
        SpecificCompiler.compileSchema(Arrays.stream(arguments).skip(1).map(File::new).toArray(File[] ::new), new File(arguments[0]));
    }
}
