package skiff.kafka;

import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Locale;

/** Unpacks the program from the jar into a file that is open but deleted, so that even a killed JVM leaves nothing behind. */
final class Program {
    private static InputStream keptOpen;
    private static Path path;

    private Program() {}

    static synchronized String find() throws IOException {
        String given = System.getenv("SKIFF_BINARY");
        if (given != null && !given.isEmpty()) return given;
        if (path == null) path = unpack();
        return path.toString();
    }

    private static Path unpack() throws IOException {
        String arch = System.getProperty("os.arch").replace("aarch64", "arm64");
        String platform = System.getProperty("os.name").toLowerCase(Locale.ROOT) + "-" + arch;
        try (var packed = Program.class.getResourceAsStream("skiff-" + platform)) {
            if (packed == null) throw new IOException("this jar has no skiff for " + platform + ": set SKIFF_BINARY");
            Path descriptor = createDeletedFile();
            try (var out = Files.newOutputStream(descriptor)) {
                packed.transferTo(out);
            }
            Files.setPosixFilePermissions(descriptor, PosixFilePermissions.fromString("r-x------"));
            if (!Files.isExecutable(descriptor)) throw new IOException("java.io.tmpdir is mounted noexec: change it, or set SKIFF_BINARY");
            return descriptor;
        }
    }

    private static Path createDeletedFile() throws IOException {
        File file = Files.createTempFile("skiff-", "").toRealPath().toFile();
        try (var descriptors = Files.newDirectoryStream(Path.of("/proc/self/fd").toRealPath())) {
            keptOpen = Files.newInputStream(file.toPath());
            for (Path descriptor : descriptors)
                if (descriptor.toFile().getCanonicalFile().equals(file)) return descriptor;
            throw new IOException("/proc/self/fd does not list " + file + ": set SKIFF_BINARY");
        } finally {
            Files.delete(file.toPath());
        }
    }
}
