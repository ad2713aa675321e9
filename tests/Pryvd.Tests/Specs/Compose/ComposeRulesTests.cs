using System.Diagnostics;
using System.Text.Json;
using Pryvd.Model.Components;
using Pryvd.Specs;
using Pryvd.Specs.Compose;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Specs.Compose;

/// <summary>R14: a compose project that spans several files is imported according to the compose specification.</summary>
public sealed class ComposeRulesTests
{
    private const int Projects = 400;
    private const int ProjectsComparedWithCompose = 25;

    [Fact]
    [Trait("Length", "Slow")]
    public void Any_project_is_imported_as_the_specification_reads_it()
    {
        for (var seed = 0; seed < Projects; seed++)
        {
            var project = new RandomProject(seed);
            var imported = ComposeProject.Import("compose.yaml", project.Files["compose.yaml"], project.ComposeContext);
            var why =
                $"seed {seed}\n{string.Concat(project.Files.Select(file => $"--- {file.Key}\n{file.Value}"))}\n===\n"
                + $"{imported.Fault}{imported.Yaml}\n{string.Join('\n', imported.Notes)}";
            var spec = Spec(imported, why);

            Assert.True(
                project
                    .Services.Order(StringComparer.Ordinal)
                    .SequenceEqual(spec.Parts.Select(part => part.Name).Order(StringComparer.Ordinal)),
                why
            );
            foreach (var part in spec.Parts)
            {
                Assert.True(
                    Lines(project.EnvironmentOf(part.Name))
                        == Lines(part.Environment.Select(item => KeyValuePair.Create(item.Key, Filled(item.Value)))),
                    $"{part.Name}: {Lines(project.EnvironmentOf(part.Name))}\n{why}"
                );
                Assert.True(
                    project.ValuesOf(part.Name, "command").SequenceEqual(part.Command.Select(Filled)),
                    $"{part.Name}: command\n{why}"
                );
                Assert.True(
                    project
                        .ValuesOf(part.Name, "ports")
                        .Order(StringComparer.Ordinal)
                        .SequenceEqual(
                            spec.Ports.Where(port => port.Part == part.Name).Select(FormatPort).Order(StringComparer.Ordinal)
                        ),
                    $"{part.Name}: ports\n{why}"
                );
            }

            AssertSameNesting(project, spec, why);
        }
    }

    /// <summary>Checks the reference model in <see cref="RandomProject"/> against the real docker compose 2.</summary>
    [DockerComposeFact]
    public void Docker_compose_reads_the_same()
    {
        var compose = FindDockerCompose()!;
        for (var seed = 0; seed < ProjectsComparedWithCompose; seed++)
        {
            using var folder = new TemporaryFolder();
            var project = new RandomProject(seed);
            foreach (var (name, text) in project.Files)
            {
                Directory.CreateDirectory(Path.GetDirectoryName(folder.In(name))!);
                File.WriteAllText(folder.In(name), text);
            }

            var services = JsonDocument
                .Parse(Run(compose, folder.In("."), "config", "--format", "json"))
                .RootElement.GetProperty("services");
            foreach (var name in project.Services)
            {
                var service = services.GetProperty(name);
                var why =
                    $"seed {seed}, {name}: {service}\n{string.Concat(project.Files.Select(file => $"--- {file.Key}\n{file.Value}"))}";
                var environment = service.TryGetProperty("environment", out var variables)
                    ? variables.EnumerateObject().ToDictionary(item => item.Name, item => Unescape(item.Value))
                    : [];
                Assert.True(
                    Lines(project.EnvironmentOf(name)) == Lines(environment),
                    $"{Lines(project.EnvironmentOf(name))}\n{why}"
                );
                Assert.True(project.ValuesOf(name, "command").SequenceEqual(Items(service, "command").Select(Unescape)), why);
                Assert.True(
                    project
                        .ValuesOf(name, "ports")
                        .Order(StringComparer.Ordinal)
                        .SequenceEqual(Items(service, "ports").Select(Port).Order(StringComparer.Ordinal)),
                    why
                );
                var root = Path.GetFullPath(folder.In("."));
                var volumes = Items(service, "volumes")
                    .ToDictionary(
                        item => item.GetProperty("target").GetString()!,
                        item =>
                            Path.TrimEndingDirectorySeparator(
                                item.GetProperty("source")
                                    .GetString()!
                                    .Replace(Path.TrimEndingDirectorySeparator(root), ".", StringComparison.Ordinal)
                            )
                    );
                Assert.True(
                    Lines(project.VolumesOf(name)) == Lines(volumes),
                    $"{Lines(project.VolumesOf(name))}\n{Lines(volumes)}\n{why}"
                );
            }
        }
    }

    /// <summary>Asserts that two mounts share files if and only if they do in compose.</summary>
    private static void AssertSameNesting(RandomProject project, ComponentSpec spec, string why)
    {
        var mounts = spec
            .Parts.SelectMany(part =>
                project
                    .VolumesOf(part.Name)
                    .GroupBy(volume => volume.Value)
                    .Select(same => same.First())
                    .Where(volume => part.Folders.ContainsKey(volume.Key))
                    .Select(volume => (Source: volume.Value, Home: part.Folders[volume.Key], Where: $"{part.Name}:{volume.Key}"))
            )
            .ToList();
        foreach (var one in mounts)
        {
            foreach (var other in mounts)
            {
                Assert.True(
                    RelativePath(one.Source, other.Source) == RelativePath(one.Home, other.Home),
                    $"{one} {other}\n{why}"
                );
            }
        }
    }

    /// <summary>Returns the text as the program would receive it.</summary>
    private static string Filled(string text) => Placeholders.Expand(text, name => $"({name})");

    /// <summary>Returns the rest of the path below the folder, or null if the path is not inside the folder.</summary>
    private static string? RelativePath(string path, string folder)
    {
        if (path == folder)
        {
            return "";
        }

        return path.StartsWith(folder + "/", StringComparison.Ordinal) ? path[folder.Length..] : null;
    }

    private static string FormatPort(PortSpec port)
    {
        var address = port.IsLocal ? "127.0.0.1" : port.Address;
        return $"{(address.Length > 0 ? $"{address}:" : "")}{port.Fixed}:{port.Inside}{(port.Protocol == PortProtocol.Udp ? "/udp" : "")}";
    }

    private static string Port(JsonElement port)
    {
        var protocol = port.GetProperty("protocol").GetString();
        var host = port.TryGetProperty("host_ip", out var address) ? $"{address.GetString()}:" : "";
        var suffix = protocol == "udp" ? "/udp" : "";
        return $"{host}{port.GetProperty("published").GetString()}:{port.GetProperty("target").GetInt32()}{suffix}";
    }

    private static string Lines(IEnumerable<KeyValuePair<string, string>> items) =>
        string.Join('\n', items.OrderBy(item => item.Key, StringComparer.Ordinal).Select(item => $"{item.Key}={item.Value}"));

    private static IEnumerable<JsonElement> Items(JsonElement service, string key) =>
        service.TryGetProperty(key, out var list) && list.ValueKind == JsonValueKind.Array ? list.EnumerateArray() : [];

    /// <summary>'docker compose config' prints a valid compose file, so each dollar sign in it is doubled.</summary>
    private static string Unescape(JsonElement text) => text.GetString()!.Replace("$$", "$", StringComparison.Ordinal);

    private static ComponentSpec Spec(ImportedProject project, string why)
    {
        var image = new ArtifactInfo(new string('0', 64), 0, $"sha256:{new string('0', 64)}");
        var (specs, faults) = SpecFiles.Read([
            new SpecFile("", project.Yaml, SpecFiles.Contents(project.Yaml).ToDictionary(content => content.Name, _ => image)),
        ]);
        Assert.True(faults.Count == 0, $"{string.Join('\n', faults)}\n{why}");
        return Assert.Single(specs);
    }

    /// <summary>Returns the path of docker compose 2 or later, or null if it is not installed.</summary>
    internal static string? FindDockerCompose() =>
        new[]
        {
            "/usr/libexec/docker/cli-plugins/docker-compose",
            "/usr/lib/docker/cli-plugins/docker-compose",
            "/usr/bin/docker-compose",
            Environment.GetEnvironmentVariable("DOCKER_COMPOSE"),
        }
            .OfType<string>()
            .FirstOrDefault(path => File.Exists(path) && Run(path, "/", "version", "--short") is [not '1', ..]);

    private static string Run(string executable, string folder, params string[] arguments)
    {
        var start = new ProcessStartInfo(executable, arguments)
        {
            WorkingDirectory = folder,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.Environment.Clear();
        start.Environment["HOME"] = folder;
        using var process = Process.Start(start)!;
        var errors = process.StandardError.ReadToEndAsync();
        var output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return process.ExitCode == 0 || arguments[0] == "version" ? output : throw new InvalidOperationException(errors.Result);
    }
}

/// <summary>Marks a test that runs docker compose 2. The test is skipped if that is not installed.</summary>
public sealed class DockerComposeFactAttribute : FactAttribute
{
    public DockerComposeFactAttribute() =>
        Skip = ComposeRulesTests.FindDockerCompose() is null ? "docker compose 2 is not installed" : null;
}
