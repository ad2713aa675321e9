using System.Diagnostics;
using Pryvd.Tests.Agent.Drivers.Containers;

namespace EndToEnd.Components;

/// <summary>
/// Builds an image from this machine's PostgreSQL and Redis, a shell and a web server, so that tests can run real programs
/// without a registry.
/// </summary>
internal static class ProgramImage
{
    private const string Script = """
        set -e
        postgres=$(ls -d /usr/lib/postgresql/*/ | tail -n 1)
        mkdir -p bin etc tmp www/cgi-bin usr/share/zoneinfo/Etc
        chmod 755 .
        chmod 1777 tmp
        cp /bin/busybox bin/
        for name in sh httpd tail cat id sleep env tar; do ln -s busybox bin/$name; done
        printf 'root:x:0:0::/:/bin/sh\ncore:x:1234:1234::/:/bin/sh\n' > etc/passwd
        printf 'root:x:0:\ncore:x:1234:\n' > etc/group
        cp /usr/share/zoneinfo/Etc/UTC usr/share/zoneinfo/Etc/
        programs="/usr/bin/bash /usr/bin/redis-server /usr/bin/redis-cli $(ls -d "$postgres"bin/postgres "$postgres"bin/initdb "$postgres"bin/psql "$postgres"bin/pg_isready "$postgres"lib/plpgsql.so "$postgres"lib/dict_snowball.so)"
        cp --parents -L $programs $(ldd $programs | grep -o '/[^ :]*\.so[^ :]*' | sort -u) .
        cp --parents -r /usr/share/postgresql/*/ .
        for program in $programs; do ln -sf "$program" bin/ ; done
        """;

    public static void Build(ContainerEngine podman, string name)
    {
        var folder = Directory.CreateTempSubdirectory("pryvd-image-").FullName;
        try
        {
            Run("sh", folder, "-c", Script);
            Run("tar", folder, "-cf", $"{folder}.tar", ".");
            Assert.NotEmpty(podman.Run("import", "--change", "ENV PATH=/bin", $"{folder}.tar", name));
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
            File.Delete($"{folder}.tar");
        }
    }

    private static void Run(string program, string folder, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program, arguments) { WorkingDirectory = folder })!;
        process.WaitForExit();
        Assert.Equal(0, process.ExitCode);
    }
}
