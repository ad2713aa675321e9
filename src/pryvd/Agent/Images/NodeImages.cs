using System.Runtime.InteropServices;
using System.Text.Json;
using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Guard;
using Pryvd.Guard.Containers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Images;

/// <summary>Manages the images in this node's container engine.</summary>
/// <param name="enginePath">The engine's socket, or null to try the default paths.</param>
internal sealed class NodeImages(string? enginePath)
{
    private const int LoadPatienceMs = 10 * 60_000;

    private const int MostWords = 300;

    /// <summary>Folder in a home that stores the hashes of the initial contents of writable files.</summary>
    private const string Marks = ".pryvd-files";

    private const string NoSpace = "no space left on device";

    private static readonly string[] _usualPaths = ["/run/docker.sock", "/run/podman/podman.sock"];

    /// <summary>Looked up on each access, so that an engine installed later is found.</summary>
    public Engine Engine => new(enginePath ?? _usualPaths.FirstOrDefault(File.Exists) ?? _usualPaths[^1]);

    /// <summary>Whether the engine still has the version's image, which an operator may have removed.</summary>
    /// <param name="version">Folder of the version.</param>
    /// <exception cref="ArtifactException">The engine could not be queried.</exception>
    public bool Has(string version)
    {
        try
        {
            return ImageFacts.Read(version) is { } facts && Engine.Find($"/images/{facts.Id}/json") is not null;
        }
        catch (GuardException failure)
        {
            throw new ArtifactException(failure.Message);
        }
    }

    /// <summary>Loads an image into the engine unless it is already there.</summary>
    /// <param name="archive">Path of the artifact.</param>
    /// <exception cref="ArtifactException">The engine rejected the image, or it cannot run on this node.</exception>
    public ImageFacts Load(string archive, ComponentSpec spec)
    {
        try
        {
            var engine = Engine;
            RequireOwnNumbers(engine.Find("/info"));
            var known = engine.Find($"/images/{spec.Image!.Id}/json");
            var image = known ?? Loaded(engine, archive, spec.Image);
            RequireProcessor(image, spec.Image);
            var (id, config) = (image.GetProperty("Id").GetString()!, image.GetProperty("Config"));
            var (user, group) = ImageUser.Find(engine, id, spec.UserAndGroup ?? Text(config, "User"));
            return new ImageFacts(id, user, group, Names(config, "Volumes"), Texts(config, "Env"), known is null);
        }
        catch (GuardException failure)
        {
            throw new ArtifactException($"The image {spec.Image!.Name} cannot be used on this node: {failure.Message}");
        }
    }

    /// <summary>Removes the image of a version that is no longer needed, unless the image is still in use.</summary>
    public void Forget(string version)
    {
        if (ImageFacts.Read(version) is not { IsOurs: true } facts)
        {
            return;
        }

        try
        {
            Engine.Delete($"/images/{facts.Id}");
        }
        catch (GuardException)
        {
            // The image is in use or the engine is unreachable. A leftover image only costs disk space.
        }
    }

    /// <summary>Adds the image and the mounts of the home's folders to a start request.</summary>
    /// <exception cref="IOException">The image is missing, or a folder cannot be created.</exception>
    public StartOrder Complete(StartOrder order)
    {
        var container = order.Container!;
        var facts = ImageFacts.Read(container.Version) ?? throw new FileNotFoundException($"The image of {order.Instance} is not ready on this node.");
        var locked = container.Settings.GetValueOrDefault(ContainerSettings.ReadOnlyData, []);

        // Outer folders come first, so that they are populated from the image before nested ones are created.
        var mounts = Targets(container.Data, facts.Volumes, container.Folders).OrderBy(target => container.PlaceOf(target).Length)
            .Select(target => new ContainerMount(FolderOf(container, target, facts), target, locked.Contains(target))).ToList();
        if (container.Files is { } files)
        {
            // The files may have been rendered before the image's user was known.
            Directory.GetFiles(files, "*", SearchOption.AllDirectories).ToList().ForEach(path => facts.Account?.Own(path, withContents: false));
            mounts.Add(new ContainerMount(files, files, IsReadOnly: true));
            mounts.AddRange(container.FileMounts);
        }

        return order with { Container = container with { Engine = Engine.Path, Image = facts.Id, Mounts = mounts } };
    }

    /// <summary>
    /// Returns the container paths to mount: the component's data paths, and the image's volumes, which would otherwise be lost
    /// with the container. A path below another one is not mounted separately, because the container could replace it with a link
    /// that leads out of the home.
    /// </summary>
    /// <param name="folders">Folder names by container path. A folder whose name is a path is shared with other parts, so it gets
    /// its own mount.</param>
    internal static IReadOnlyList<string> Targets(IEnumerable<string> data, IEnumerable<string> volumes, IReadOnlyDictionary<string, string> folders)
    {
        var all = data.Concat(volumes.Select(path => Path.TrimEndingDirectorySeparator(Path.GetFullPath(path, "/")))).Where(path => path != "/").Distinct(StringComparer.Ordinal).ToList();
        return [.. all.Where(path => SpecRules.IsMount(path, all, folders))];
    }

    /// <summary>The environment of a command in the container: the image's, with the instance's on top.</summary>
    public static SortedDictionary<string, string> EnvironmentOf(string version, IReadOnlyDictionary<string, string> own)
    {
        var all = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var line in ImageFacts.Read(version)?.Environment ?? [])
        {
            all[line.Split('=')[0]] = line[(line.IndexOf('=', StringComparison.Ordinal) + 1)..];
        }

        foreach (var (name, value) in own)
        {
            all[name] = value;
        }

        return all;
    }

    // The home stores each folder under its container path. The files are made owned by the container's user, regardless of who
    // wrote them.
    internal static string FolderOf(ContainerOrder container, string target, ImageFacts facts)
    {
        var place = container.PlaceOf(target);
        RequireNoLink(container.Home, place, target);
        var folder = container.Home + place;
        if (container.Written.Contains(place[1..], StringComparer.Ordinal))
        {
            MakeWay(folder, facts);
            new WrittenFile(folder, $"{container.Home}/{Marks}/{place[1..].Replace('/', '~')}").Bring($"{container.Files}{place}", path => facts.Account?.Own(path, withContents: false));
            return folder;
        }

        var isNew = !Directory.Exists(folder);
        MakeWay(folder, facts);
        if (isNew)
        {
            ImageData.Fill(container.Version, facts.Places?.GetValueOrDefault(target) ?? target, folder);
        }

        if (container.Folders.ContainsKey(target))
        {
            // Other parts may write here as different users, so the owner is set only at creation, as engines do.
            if (isNew)
            {
                facts.Account?.Own(folder, withContents: true);
            }

            return folder;
        }

        var former = new FormerOwners(folder);
        if (facts.Account is not { } account)
        {
            former.Restore();
        }
        else if (isNew || UserAccount.OwnerOf(folder) != account.User)
        {
            if (!isNew)
            {
                former.Note();
            }

            account.Own(folder, withContents: true);
        }

        return folder;
    }

    /// <summary>Creates the parent folder if no part has created it yet.</summary>
    private static void MakeWay(string place, ImageFacts facts)
    {
        var above = Path.GetDirectoryName(place)!;
        if (!Directory.Exists(above))
        {
            Directory.CreateDirectory(above);
            facts.Account?.Own(above, withContents: false);
        }
    }

    /// <summary>
    /// A container can create a link inside a mounted folder. If a later version mounted a path below that link, it could reach
    /// any folder of the host.
    /// </summary>
    private static void RequireNoLink(string home, string place, string target)
    {
        var at = home;
        foreach (var part in place.Split('/', StringSplitOptions.RemoveEmptyEntries))
        {
            at = $"{at}/{part}";
            if (new DirectoryInfo(at).LinkTarget is { } elsewhere)
            {
                throw new IOException($"The container's folder {target} cannot be mounted: {at} is a link to {elsewhere}, which may lead out of its home. Replace the link with a folder, or name another one under 'data'.");
            }
        }
    }

    private static JsonElement Loaded(Engine engine, string archive, ImageSpec image)
    {
        using var content = File.OpenRead(archive);
        using var answer = engine.Ask("POST", "/images/load?quiet=1", content, "application/x-tar", LoadPatienceMs);
        try
        {
            answer.Require();
            var words = answer.Text();
            EngineProgress.Require(words);
            return engine.Find($"/images/{image.Id}/json") ?? Named(engine, words)
                ?? throw new EngineException($"the engine did not load it: {Model.Clip.To(words.Trim(), MostWords)}");
        }
        catch (EngineException failure) when (failure.Message.Contains(NoSpace, StringComparison.Ordinal))
        {
            throw Full(engine, failure.Message);
        }
    }

    // podman tries several formats and buries the disk error among unrelated ones.
    private static EngineException Full(Engine engine, string words)
    {
        var folder = engine.Find("/info") is { } info ? Text(info, "DockerRootDir") : "a folder of its own";
        return new EngineException($"the disk of the container engine is full ({FaultOf(words)}). It keeps its images in {folder}; free some space there, and the node will retry.");
    }

    internal static string FaultOf(string words) => words[..(words.IndexOf(NoSpace, StringComparison.Ordinal) + NoSpace.Length)].Split('(', ')', '\n')[^1].Trim(' ', ':');

    // An engine with a different image store assigns a different id, and reports it in its output.
    private static JsonElement? Named(Engine engine, string words)
    {
        const string loaded = "Loaded image";
        var at = words.LastIndexOf(loaded, StringComparison.Ordinal);
        var name = at < 0 ? "" : words[(words.IndexOf(':', at) + 1)..].Split('"', '\\', '\n')[0].Trim();
        return name.Length == 0 ? null : engine.Find($"/images/{name}/json");
    }

    /// <summary>
    /// Checked when an image is loaded, because switching docker's userns-remap on or off causes images to be loaded again.
    /// </summary>
    /// <param name="info">The engine's response to /info.</param>
    internal static void RequireOwnNumbers(JsonElement? info)
    {
        if (info is { } given && Texts(given, "SecurityOptions").Any(option => option.Split(',')[0] == "name=userns"))
        {
            throw new EngineException(
                "docker runs with 'userns-remap', so user ids in containers differ from those on the machine. Containers could not reach their data or the node's network. Remove the setting from /etc/docker/daemon.json and restart docker, or set container_engine to an engine without it, such as podman.");
        }
    }

    private static void RequireProcessor(JsonElement image, ImageSpec spec)
    {
        var own = RuntimeInformation.OSArchitecture switch
        {
            Architecture.X64 => "amd64",
            Architecture.Arm64 => "arm64",
            Architecture.LoongArch64 => "loong64",
            var other => other.ToString().ToLowerInvariant(),
        };
        if (Text(image, "Architecture") is { Length: > 0 } asked && asked != own)
        {
            throw new EngineException($"it is for {asked} processors, and this node has {own}. Keep {spec.Name} away from here with a constraint, or build it for {own}.");
        }
    }

    private static string Text(JsonElement item, string name) => item.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.String ? value.GetString()! : "";

    private static List<string> Texts(JsonElement item, string name) =>
        item.TryGetProperty(name, out var list) && list.ValueKind == JsonValueKind.Array ? [.. list.EnumerateArray().Select(text => text.GetString()!)] : [];

    private static List<string> Names(JsonElement item, string name) =>
        item.TryGetProperty(name, out var map) && map.ValueKind == JsonValueKind.Object ? [.. map.EnumerateObject().Select(entry => entry.Name)] : [];
}
