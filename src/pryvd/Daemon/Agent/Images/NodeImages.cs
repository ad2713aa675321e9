using System.Text.Json;
using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Guard;
using Pryvd.Guard.Containers;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;

namespace Pryvd.Agent.Images;

/// <summary>Manages the images in this node's container engine.</summary>
/// <param name="enginePath">The engine's socket, or null to try the default paths.</param>
internal sealed class NodeImages(string? enginePath)
{
    private const int LoadTimeoutMs = 10 * 60_000;

    private const int MaxErrorLength = 300;

    private const int TagDigits = 12;

    internal const UnixFileMode FolderMode = (UnixFileMode)0b111_101_101;

    private const string NoSpace = "no space left on device";

    private static readonly string[] _defaultSockets = ["/run/docker.sock", "/run/podman/podman.sock"];

    /// <summary>
    /// The container engine. Its socket is looked up on each access, so that an engine installed later is found.
    /// </summary>
    public Engine Engine => new(enginePath ?? _defaultSockets.FirstOrDefault(File.Exists) ?? _defaultSockets[^1]);

    public static string Architecture => Hosting.Processor.Architecture;

    /// <summary>Whether the version's image still exists in the engine. An operator may have removed the image.</summary>
    /// <param name="version">The folder in which the component version is unpacked.</param>
    /// <exception cref="ArtifactException">The engine could not be queried.</exception>
    public bool Has(string version)
    {
        try
        {
            if (ImageInfo.Read(version) is not { } image || Engine.Find($"/images/{image.Id}/json") is not { } found)
            {
                return false;
            }

            // The engine prunes an image that has no name.
            if (image.IsOurs && !OwnedImages.TagsOf(found).Any())
            {
                Tag(Engine, image.Id);
            }

            return true;
        }
        catch (GuardException failure)
        {
            throw new ArtifactException(failure.Message);
        }
    }

    /// <summary>Loads an image into the engine unless it is already there.</summary>
    /// <param name="archive">Path of the artifact.</param>
    /// <exception cref="ArtifactException">The engine rejected the image, or it cannot run on this node.</exception>
    public ImageInfo Load(string archive, ComponentSpec spec)
    {
        try
        {
            var engine = Engine;

            // Only docker has that setting, and podman would need a third of a second to answer.
            RequireNoUserRemapping(engine.IsPodman() ? null : engine.Find("/info"));
            var existing = engine.Find($"/images/{spec.Image!.Id}/json");
            var image = existing ?? LoadArchive(engine, archive, spec.Image);
            RequireArchitecture(image, spec.Image);
            if (existing is null && !OwnedImages.TagsOf(image).Any())
            {
                Tag(engine, image.GetProperty("Id").GetString()!);
            }

            var (id, config) = (image.GetProperty("Id").GetString()!, image.GetProperty("Config"));
            var (user, group) = ImageUser.Find(engine, id, spec.UserAndGroup ?? Text(config, "User"));
            return new ImageInfo(id, user, group, Names(config, "Volumes"), Strings(config, "Env"), existing is null);
        }
        catch (GuardException failure)
        {
            throw new ArtifactException($"The image {spec.Image!.Name} cannot be used on this node: {failure.Message}");
        }
    }

    /// <summary>Removes the image of a version that is no longer needed. If the image is in use, it is removed later.</summary>
    public void Forget(string version, OwnedImages owned)
    {
        if (ImageInfo.Read(version) is not { IsOurs: true } image)
        {
            return;
        }

        try
        {
            owned.RemoveOrAdopt(Engine, image.Id);
        }
        catch (Exception failure) when (failure is GuardException or IOException)
        {
            // The engine is unreachable or the disk is full. A leftover image must not keep other space from being freed.
        }
    }

    /// <summary>Adds the image id and the data mounts to a start request.</summary>
    /// <exception cref="IOException">The image is missing, or a folder cannot be created.</exception>
    public StartRequest Complete(StartRequest request, Model.ClusterState state)
    {
        var container = request.Container!;
        if (container.Part is { } part)
        {
            var folders = container.Folders.Values.Distinct();
            container = container with
            {
                Contents = folders.ToDictionary(name => name, name => DeployedContent.Find(state, part, name)),
            };
        }

        var image = ImageInfo.Read(container.Version)
            ?? throw new FileNotFoundException($"The image of {request.Instance} is not ready on this node.");
        var mounts = new ContainerFolders(
            container,
            image,
            isTrusted: ContainerTrust.IsTrusted(state, request.Instance.Component)
        ).Prepare();
        if (container.Files is { } files)
        {
            // Change the owner of the generated configuration files. They may have been written before the image's user was
            // known.
            Directory
                .GetFiles(files, "*", SearchOption.AllDirectories)
                .ToList()
                .ForEach(path => image.Account?.Chown(path, recursive: false));
            mounts.Add(new ContainerMount(files, files, IsReadOnly: true));
            mounts.AddRange(container.FileMounts);
        }

        return request with
        {
            Container = container with
            {
                Engine = Engine.Path,
                Image = image.Id,
                Mounts = mounts,
                Settings = CloneIsolation.AppliesTo(request.Environment)
                    ? container.Settings
                    : NodeMounts.Resolve(container.Settings, Engine.Path),
            },
        };
    }

    /// <summary>
    /// Returns the container paths that need a mount: the component's data paths and the volumes that the image declares. Without
    /// a mount, the container engine would create its own volume for a declared path and delete that volume together with the
    /// container.
    /// </summary>
    /// <param name="folders">Maps each container path to the name of its data folder.</param>
    internal static IReadOnlyList<string> Targets(
        IEnumerable<string> data,
        IEnumerable<string> volumes,
        IReadOnlyDictionary<string, string> folders
    )
    {
        var declared = volumes.Select(path => Path.TrimEndingDirectorySeparator(Path.GetFullPath(path, "/"))).ToList();
        var all = data.Concat(declared).Where(path => path != "/").Distinct(StringComparer.Ordinal).ToList();
        return [.. all.Where(path => declared.Contains(path) || SpecRules.IsMount(path, all, folders))];
    }

    /// <summary>
    /// Returns the environment for a command in the container. The instance's variables override the image's variables.
    /// </summary>
    public static SortedDictionary<string, string> EnvironmentOf(string version, IReadOnlyDictionary<string, string> own)
    {
        var all = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var line in ImageInfo.Read(version)?.Environment ?? [])
        {
            all[line.Split('=')[0]] = line[(line.IndexOf('=', StringComparison.Ordinal) + 1)..];
        }

        foreach (var (name, value) in own)
        {
            all[name] = value;
        }

        return all;
    }

    // Prepares and returns the host folder that is mounted at a container path. The folder is inside the instance's data folder.
    // The container's user becomes the owner of its files, regardless of who wrote them.
    internal static string FolderOf(ContainerRequest container, string target, ImageInfo image, bool isFilled = true)
    {
        var homePath = container.HomePathOf(target);
        RequireNoLink(container.Home, homePath, target);
        var folder = container.Home + homePath;
        if (container.WritableFiles.Contains(homePath[1..], StringComparer.Ordinal))
        {
            EnsureParent(folder, image);
            var file = new WritableFile(folder, FolderRecord.HashFileOf(container.Home, homePath));
            MountedContent.Update(container, homePath, isNew: !File.Exists(folder), isFile: true, _ =>
                file.Update($"{container.Files}{homePath}", path => image.Account?.Chown(path, recursive: false))
            );
            return folder;
        }

        var isNew = !Directory.Exists(folder);
        EnsureParent(folder, image);
        if (isNew && isFilled)
        {
            Fill(container, target, image, folder);
        }
        else if (isNew)
        {
            Directory.CreateDirectory(folder);
            File.SetUnixFileMode(folder, FolderMode);
        }

        if (container.Folders.ContainsKey(target))
        {
            // Sets the owner of a shared folder only when the folder is created, as container engines do. Other containers may
            // write to the folder as different Unix users.
            if (isNew)
            {
                image.Account?.Chown(folder, recursive: true);
            }

            return folder;
        }

        var originalOwners = new OriginalOwners(folder);
        if (image.Account is not { } account)
        {
            originalOwners.Restore();
        }
        else if (isNew || UserAccount.OwnerOf(folder) != account.User)
        {
            if (!isNew)
            {
                originalOwners.Save();
            }

            account.Chown(folder, recursive: true);
        }

        return folder;
    }

    /// <summary>
    /// Copies the image's initial files into a new data folder. Normally they were extracted in advance, but only the paths that
    /// the first container of this image needed. Other paths are read from the image itself.
    /// </summary>
    private static void Fill(ContainerRequest container, string target, ImageInfo image, string folder)
    {
        if (image.Places?.ContainsKey(target) != false || !File.Exists(container.ImageArchive))
        {
            ImageData.Fill(container.Version, image.Places?.GetValueOrDefault(target) ?? target, folder);
            return;
        }

        var layers = Directory.CreateDirectory($"{container.Version}/layers-{Path.GetRandomFileName()}").FullName;
        try
        {
            ImageData.Fill(layers, ImageData.Collect(container.ImageArchive, [target], layers)[target], folder);
        }
        catch (ArtifactException failure)
        {
            throw new IOException(failure.Message, failure);
        }
        finally
        {
            Hosting.DirectoryTree.Delete(layers);
        }
    }

    /// <summary>Creates the parent folder if no other container of the instance has created it yet.</summary>
    private static void EnsureParent(string homePath, ImageInfo image)
    {
        var parent = Path.GetDirectoryName(homePath)!;
        if (!Directory.Exists(parent))
        {
            Directory.CreateDirectory(parent);
            image.Account?.Chown(parent, recursive: false);
        }
    }

    /// <summary>
    /// Rejects a mount path that passes through a symbolic link. A container can create links in its mounted folders, and
    /// mounting through such a link could expose any folder of the host.
    /// </summary>
    internal static void RequireNoLink(string home, string homePath, string target)
    {
        var at = home;
        foreach (var part in homePath.Split('/', StringSplitOptions.RemoveEmptyEntries))
        {
            if (part == "..")
            {
                throw new IOException(
                    $"The container's folder {target} cannot be mounted: {homePath} leads outside the project's data folder."
                );
            }

            at = $"{at}/{part}";
            if (new DirectoryInfo(at).LinkTarget is { } elsewhere)
            {
                throw new IOException(
                    $"The container's folder {target} cannot be mounted: {at} is a link to {elsewhere} and may lead "
                        + "outside the project's data folder. Replace the link with a folder, or specify another folder "
                        + "under 'data'."
                );
            }
        }
    }

    /// <summary>
    /// An unused image without a name would be pruned. Debian's podman does that at each boot, and the instances would then wait
    /// for their images to be loaded again.
    /// </summary>
    private static void Tag(Engine engine, string id)
    {
        using var answer = engine.Send("POST", $"/images/{id}/tag?repo=localhost/pryvd&tag={id[^TagDigits..]}");
        answer.EnsureSuccess();
    }

    private static JsonElement LoadArchive(Engine engine, string archive, ImageSpec image)
    {
        using var content = File.OpenRead(archive);
        using var answer = engine.Send("POST", "/images/load?quiet=1", content, "application/x-tar", LoadTimeoutMs);
        try
        {
            answer.EnsureSuccess();
            var output = answer.Text();
            EngineProgress.EnsureSuccess(output);
            EngineDisk.Flush(engine);
            return engine.Find($"/images/{image.Id}/json")
                ?? FindLoadedImage(engine, output)
                ?? throw new EngineException(
                    $"the engine did not load the image: {Model.Clip.To(output.Trim(), MaxErrorLength)}"
                );
        }
        catch (EngineException failure) when (failure.Message.Contains(NoSpace, StringComparison.Ordinal))
        {
            throw DiskFullError(engine, failure.Message);
        }
    }

    // Builds a short error message for a full disk. podman's own message is hard to read, because podman tries several image
    // formats and lists the disk error among unrelated errors.
    private static EngineException DiskFullError(Engine engine, string output)
    {
        var folder = engine.Find("/info") is { } info ? Text(info, "DockerRootDir") : "its own data folder";
        return new EngineException(
            $"the disk of the container engine is full ({ExtractDiskError(output)}). The engine stores its images in "
                + $"{folder}; free space on that disk, and the node will retry."
        );
    }

    internal static string ExtractDiskError(string output) =>
        output[..(output.IndexOf(NoSpace, StringComparison.Ordinal) + NoSpace.Length)].Split('(', ')', '\n')[^1].Trim(' ', ':');

    // Finds a newly loaded image by the name that the container engine printed. The image id cannot be used, because an engine
    // with a different kind of image store assigns a different id to the same image.
    private static JsonElement? FindLoadedImage(Engine engine, string output)
    {
        const string loaded = "Loaded image";
        var at = output.LastIndexOf(loaded, StringComparison.Ordinal);
        var name = at < 0 ? "" : output[(output.IndexOf(':', at) + 1)..].Split('"', '\\', '\n')[0].Trim();
        return name.Length == 0 ? null : engine.Find($"/images/{name}/json");
    }

    /// <summary>
    /// Rejects a Docker engine that uses userns-remap. The check is needed only when an image is loaded, because changing this
    /// setting forces all images to be loaded again.
    /// </summary>
    internal static void RequireNoUserRemapping(JsonElement? info)
    {
        if (info is { } engineInfo && Strings(engineInfo, "SecurityOptions").Any(option => option.Split(',')[0] == "name=userns"))
        {
            throw new EngineException(
                "docker runs with 'userns-remap', so user ids in containers differ from those on the machine. "
                    + "Containers could not reach their data or the node's network. Remove the setting from "
                    + "/etc/docker/daemon.json and restart docker, or set container_engine to an engine without it, such as "
                    + "podman."
            );
        }
    }

    private static void RequireArchitecture(JsonElement image, ImageSpec spec)
    {
        var own = Architecture;
        if (Text(image, "Architecture") is { Length: > 0 } architecture && architecture != own)
        {
            throw new EngineException(
                $"the image is for {architecture} processors, and this node has {own}. Keep {spec.Name} off this node "
                    + $"with a constraint, or build the image for {own}."
            );
        }
    }

    private static string Text(JsonElement item, string name) =>
        item.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.String ? value.GetString()! : "";

    private static List<string> Strings(JsonElement item, string name) =>
        item.TryGetProperty(name, out var list) && list.ValueKind == JsonValueKind.Array
            ? [.. list.EnumerateArray().Select(text => text.GetString()!)]
            : [];

    private static List<string> Names(JsonElement item, string name) =>
        item.TryGetProperty(name, out var map) && map.ValueKind == JsonValueKind.Object
            ? [.. map.EnumerateObject().Select(entry => entry.Name)]
            : [];
}
