using System.ComponentModel;
using System.Diagnostics;
using System.Formats.Tar;
using System.Text.Json;
using Pryvd.Agent.Images;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Specs.Compose;

namespace Pryvd.Cli.Client;

/// <summary>
/// The container engine on the machine that runs the CLI. pryvd calls the docker or podman command, so that the user's builders,
/// credentials and engine contexts apply.
/// </summary>
/// <param name="program">Path of docker or podman.</param>
internal sealed class LocalEngine(Call call, string program)
{
    public const string Variable = "PRYVD_LOCAL_ENGINE";

    private static readonly string[] _programs = ["docker", "podman"];

    private string Name => Path.GetFileNameWithoutExtension(program);

    /// <summary>Returns the engine that <see cref="Variable"/> names, or else docker or podman. Null if none is installed.</summary>
    public static LocalEngine? Find(Call call)
    {
        var names = call.Terminal.Environment(Variable) is { Length: > 0 } chosen ? [chosen] : _programs;
        var folders = (call.Terminal.Environment("PATH") ?? "").Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries);
        var suffix = OperatingSystem.IsWindows() ? ".exe" : "";
        var path = names
            .SelectMany(name => folders.Select(folder => Path.Combine(folder, name + suffix)))
            .FirstOrDefault(File.Exists);
        return path is null ? null : new LocalEngine(call, Path.GetFullPath(path));
    }

    public LocalEngine For(Call other) => new(other, program);

    /// <summary>Returns null if the registry does not provide the image.</summary>
    public async Task<LocalImage?> PullAsync(string name, string architecture)
    {
        var source = ImageName.Qualify(name);
        var (code, _, _) = await RunAsync(["pull", "--quiet", $"--platform=linux/{architecture}", "--", source]);
        return code == 0 && await InspectAsync(source, architecture) is { } image ? image with { Name = name } : null;
    }

    /// <summary>Builds an image. If that fails, all of the engine's output is shown.</summary>
    /// <param name="names">The names that the image gets in the engine.</param>
    /// <param name="privateTag">A further name, which no other build uses.</param>
    /// <param name="platform">The target platform, such as linux/amd64. Null for the container engine's own platform.</param>
    /// <param name="folder">The folder of the compose file.</param>
    /// <exception cref="CliException">The build failed.</exception>
    public async Task<LocalImage> BuildAsync(
        ServiceBuild build,
        IReadOnlyList<string> names,
        string privateTag,
        string? platform,
        string folder,
        BuildOutput log
    )
    {
        List<string> arguments = ["build", .. build.Options, .. names.Append(privateTag).Select(name => $"--tag={name}")];
        if (platform is not null)
        {
            arguments.Add($"--platform={platform}");
        }

        if (build.InlineDockerfile is not null)
        {
            arguments.Add("--file=-");
        }

        if (!string.IsNullOrEmpty(call.Terminal.Environment("BUILDX_BUILDER")))
        {
            // Another builder keeps its result to itself, and the engine would still have the previous image under this name.
            arguments.Add("--load");
        }

        // In its default format, podman drops HEALTHCHECK and SHELL.
        var variables = new Dictionary<string, string>(build.SecretVariables, StringComparer.Ordinal)
        {
            ["BUILDAH_FORMAT"] = call.Terminal.Environment("BUILDAH_FORMAT") ?? "docker",
        };
        var (code, _, _) = await RunAsync([.. arguments, "--", build.Context], folder, build.InlineDockerfile, log, variables);
        var image = code == 0 ? await InspectAsync(privateTag) : null;
        if (image is null)
        {
            log.Show();
            throw CliException.Failed(
                $"{Name} could not build {string.Join(", ", names)} (exit code {code}). Nothing was changed in the cluster.",
                "see the output above; --no-build uses the existing images"
            );
        }

        return image with
        {
            Name = names[0],
        };
    }

    /// <summary>Removes a tag, if it exists. The image's parents stay, because another build may be using them as its cache.</summary>
    public async Task UntagAsync(string tag)
    {
        // Only podman has 'untag'. It also keeps the image, which another build may just have found in the cache.
        if ((await RunAsync(["untag", tag, tag])).ExitCode != 0)
        {
            await RunAsync(["image", "rm", "--no-prune", tag]);
        }
    }

    /// <summary>Returns null if the engine lacks the image or is not running.</summary>
    /// <param name="architecture">Chooses among the platforms of an image, of which docker's containerd store can have several.</param>
    public async Task<LocalImage?> InspectAsync(string name, string? architecture = null)
    {
        var image = await DescribeAsync(name, platform: null);
        return architecture is not null && image is { IsInContainerdStore: true } && image.Architecture != architecture
            ? await DescribeAsync(name, $"linux/{architecture}") ?? image
            : image;
    }

    private async Task<LocalImage?> DescribeAsync(string name, string? platform)
    {
        string[] options = platform is null ? [] : [$"--platform={platform}"];
        var (code, output, _) = await RunAsync(["image", "inspect", .. options, "--", name]);
        if (code != 0)
        {
            return null;
        }

        try
        {
            var (image, full) = (JsonElement.Parse(output)[0], ImageName.Qualify(name));
            if (full == name || ImageName.Means(name, image))
            {
                return LocalImage.Parse(name, image) with { Platform = platform };
            }

            return await DescribeAsync(full, platform) is { } exact ? exact with { Name = name } : null;
        }
        catch (Exception damage) when (damage is JsonException or InvalidOperationException or KeyNotFoundException)
        {
            throw CliException.Failed($"The answer of '{Name} image inspect {name}' cannot be read: {damage.Message}");
        }
    }

    /// <summary>Whether a registry has this very image, as opposed to one that exists only on this machine.</summary>
    public async Task<bool> IsFromRegistryAsync(LocalImage image)
    {
        if (image.RepoDigests.Count == 0)
        {
            return false;
        }

        if (image.IsInContainerdStore)
        {
            return await HasDistributionSourceAsync(image);
        }

        // podman records no origin. It knows a second digest only from a registry; with a single one, the registry is asked.
        return !image.IsPodmanBuild
            || image.RepoDigests.DistinctBy(name => name.Split('@')[^1]).Count() > 1
            || (await RunAsync(["pull", "--quiet", "--", image.RepoDigests[0]])).ExitCode == 0;
    }

    /// <summary>containerd records the origin of an image, but docker shows it only in the index of a saved archive.</summary>
    private async Task<bool> HasDistributionSourceAsync(LocalImage image)
    {
        using var process = Start(["save", image.Id], "", variables: null);
        await using var kill = call.Stop.Register(process.Kill);
        var error = process.StandardError.ReadToEndAsync(call.Stop);
        var index = "";
        try
        {
            await using var archive = new TarReader(process.StandardOutput.BaseStream, leaveOpen: true);
            while (await archive.GetNextEntryAsync(copyData: false, call.Stop) is { } entry)
            {
                if (entry is { Name: "index.json", DataStream: { } content, Length: <= ImageArchive.MaxManifestBytes })
                {
                    using var reader = new StreamReader(content, leaveOpen: true);
                    index = await reader.ReadToEndAsync(call.Stop);
                }
            }
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException)
        {
            process.Kill();
            Report.Note(
                call.Terminal,
                $"{Name} cannot read its image {image.Name}, so the node is asked for it: {(await error).Trim()}"
            );
            return true;
        }

        await process.StandardOutput.BaseStream.CopyToAsync(Stream.Null, call.Stop);
        return index.Contains("\"containerd.io/distribution.source.", StringComparison.Ordinal);
    }

    /// <summary>Writes an image to an archive.</summary>
    /// <exception cref="CliException">The engine failed, or the archive is incomplete.</exception>
    public async Task<SavedImage> SaveAsync(LocalImage image, string path)
    {
        // The id of one platform's manifest is not the id of an image.
        string[] source = image.Platform is null ? [image.Id] : [$"--platform={image.Platform}", image.Name];
        var (code, _, error) = await RunAsync(["save", "--output", path, .. source]);
        try
        {
            if (code == 0 && new FileInfo(path).Length > SpecLimits.MaxArtifactBytes)
            {
                throw CliException.Failed(
                    $"The image {image.Name} is larger than {SpecLimits.MaxArtifactBytes >> 30} GiB, so it was not sent.",
                    "move large files, such as models, from the image to a volume"
                );
            }

            return code == 0 ? SavedImage.Read(path) : throw new InvalidDataException(error.Trim());
        }
        catch (Exception failure) when (failure is InvalidDataException or IOException)
        {
            throw CliException.Failed(
                $"{Name} could not save the image {image.Name}: {failure.Message}",
                code == 0
                    ? $"'echo FROM {image.Name} | {Name} build -' downloads layers that the engine lacks"
                    : $"the image needs space in {Path.GetTempPath()}; TMPDIR selects another folder"
            );
        }
    }

    private async Task<(int ExitCode, string Output, string Error)> RunAsync(
        IReadOnlyList<string> arguments,
        string folder = "",
        string? input = null,
        BuildOutput? log = null,
        Dictionary<string, string>? variables = null
    )
    {
        using var process = Start(arguments, folder, variables);
        await using var kill = call.Stop.Register(process.Kill);
        var (output, error) = (ReadAsync(process.StandardOutput, log), ReadAsync(process.StandardError, log));
        try
        {
            await process.StandardInput.WriteAsync(input);
            process.StandardInput.Close();
        }
        catch (IOException)
        {
            // The engine exited without reading its input. Its exit code and output give the reason.
        }

        await process.WaitForExitAsync(call.Stop);
        return (process.ExitCode, await output, await error);
    }

    private Process Start(IReadOnlyList<string> arguments, string folder, Dictionary<string, string>? variables)
    {
        try
        {
            return new ChildProcess([program, .. arguments]) { Folder = folder, Variables = variables ?? [] }.Start(Pipes.All);
        }
        catch (Win32Exception failure)
        {
            throw CliException.Failed(failure.Message, $"{Variable} selects another container engine");
        }
    }

    private async Task<string> ReadAsync(StreamReader stream, BuildOutput? log)
    {
        if (log is null)
        {
            return await stream.ReadToEndAsync(call.Stop);
        }

        while (await stream.ReadLineAsync(call.Stop) is { } line)
        {
            log.WriteLine(line);
        }

        return "";
    }
}
