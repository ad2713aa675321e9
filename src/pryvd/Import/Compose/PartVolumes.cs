using System.Text.RegularExpressions;
using Pryvd.Model.Components;
using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Converts a service's volumes to data folders, embedded files, uploaded folders, host mounts or network shares.
/// </summary>
internal sealed partial class PartVolumes
{
    private const string HowToCopy =
        "to keep the data, use 'pryvd take-over' where the project runs, or 'pryvd compose create --without-data' and then 'pryvd data push'";

    /// <summary>
    /// A local folder is suspected to be incomplete if at least this many of its files are missing. More than half of the
    /// folder's files must also be missing.
    /// </summary>
    private const int MinSuspiciousLoss = 10;

    private readonly Service _service;
    private readonly ProjectFolders _folders;
    private readonly ProjectFiles _projectFiles;
    private readonly ComposeEnvironment _environment;
    private readonly List<(string Name, string Target)> _data = [];
    private readonly List<ProjectFiles.File> _files = [];
    private readonly List<(string Source, string Mount)> _bundles = [];
    private readonly List<string> _hostMounts = [];
    private readonly List<string> _shares = [];
    private readonly List<string> _caches = [];
    private readonly List<string> _readOnly = [];
    private readonly List<ProjectFiles.File> _named;

    /// <summary>Classifies the volumes of a service.</summary>
    /// <param name="folders">Assigns names to the data folders.</param>
    /// <param name="files">Provides the files that are embedded in the component.</param>
    public PartVolumes(Service service, ProjectFolders folders, ProjectFiles files, ComposeEnvironment environment)
    {
        _service = service;
        _folders = folders;
        _projectFiles = files;
        _environment = environment;
        _named = [.. files.ConfigsAndSecretsOf(service)];
        service.Volumes.Where(volume => !volume.IsTmpfs).ToList().ForEach(Add);
        _files.AddRange(_named.Where(file => !file.IsBundle));
        _bundles.AddRange(_named.Where(file => file.IsBundle).Select(file => (file.Content, file.Mount)));
    }

    /// <summary>The container settings that the service's volumes require, keyed by setting name.</summary>
    public IReadOnlyDictionary<string, IReadOnlyList<string>> Settings =>
        new Dictionary<string, IReadOnlyList<string>>(StringComparer.Ordinal)
        {
            [ContainerSettings.Machine] = _hostMounts,
            [ContainerSettings.Shares] = _shares,
            [ContainerSettings.Caches] = _caches,
            [ContainerSettings.ReadOnlyData] = _readOnly,
        };

    private int RemainingFileCount => SpecLimits.Files - _named.Count - _files.Count;

    /// <summary>
    /// Whether the compose service lists the folders to upload itself, under x-pryvd.bundles. That list replaces the one that the
    /// import would generate.
    /// </summary>
    public static bool ListsBundles(Service service) => (service.Keys.Peek("x-pryvd") as YamlMap)?.Find("bundles") is not null;

    /// <summary>Whether a volume is the socket of a container engine.</summary>
    public static bool IsEngineSocket(ServiceVolume volume) =>
        volume.Source.EndsWith("docker.sock", StringComparison.Ordinal)
        || volume.Source.EndsWith("podman.sock", StringComparison.Ordinal);

    /// <summary>Formats a host mount in component file syntax.</summary>
    public static string FormatHostMount(ServiceVolume volume, ComposeEnvironment environment)
    {
        string[] options = [volume.IsReadOnly ? HostMount.ReadOnly : "", volume.Propagation];
        return $"{new HostMount(environment.Absolute(volume.Source), volume.Target, string.Join(',', options.Except([""])))}";
    }

    public void Write(ComponentFileWriter component)
    {
        if (_data.Count > 0)
        {
            component.Add("data", _data.ToLookup(folder => folder.Name, folder => folder.Target, StringComparer.Ordinal));
        }

        if (_files.Count > 0)
        {
            component.Group("files", () => _files.ForEach(file => file.Write(component)));
        }

        if (_bundles.Count > 0)
        {
            component.Group("bundles", () => _bundles.ForEach(bundle => component.Item(() => WriteBundle(bundle))));
        }

        void WriteBundle((string Source, string Mount) bundle)
        {
            component.Add("source", _environment.FromComponent(bundle.Source));
            component.Add("mount", bundle.Mount);
        }
    }

    private void Add(ServiceVolume volume)
    {
        if (volume.Share.Length > 0)
        {
            _shares.Add(ComposeInterpolator.ForComponent(volume.Share));
            AddNote(
                volume,
                $"the container engine mounts {volume.Source} for each container, as in compose. Its data does not move "
                    + "with the instance and is not backed up"
            );
        }
        else if (volume.IsCache)
        {
            AddCache(volume);
        }
        else if (_folders.IsHostMount(volume))
        {
            AddHostMount(volume);
        }
        else if (_folders.IsConfiguration(volume))
        {
            AddConfiguration(volume);
        }
        else
        {
            AddData(volume);
        }
    }

    private void AddCache(ServiceVolume volume)
    {
        var name = _folders.AddCache(volume);
        _caches.Add($"{new CacheMount(name, volume.Target, volume.IsReadOnly)}");
        if (!ContainerSettings.All.First(setting => setting.Name == ContainerSettings.Caches).Matches(_caches[^1]))
        {
            _service.Keys.Refuse(
                volume.At,
                $"a cache cannot be mounted at {volume.Target}; use an absolute path without a colon"
            );
        }

        if (_folders.Existing.FolderAt(_service.Name, volume.Target) == name)
        {
            AddNote(
                volume,
                $"{volume.Source} becomes a cache. It keeps its files on this node, and leaves the standby and later backups"
            );
        }
    }

    private void AddHostMount(ServiceVolume volume)
    {
        _hostMounts.Add(FormatHostMount(volume, _environment));
        if (_folders.ShowsOldData(volume))
        {
            AddNote(
                volume,
                $"{volume.Source} is still mounted from the host, but the project's data is now in the instance's data "
                    + $"folder. Therefore {_service.Name} does not see the live data at {volume.Target}. Mount the volumes "
                    + "themselves, or use 'pryvd backup setup'"
            );
        }
        else if (!volume.IsReadOnly && !RuntimePaths().IsMatch(volume.Source) && volume.Propagation.Length == 0)
        {
            AddNote(
                volume,
                $"{volume.Source} stays on the machine, so data that {_service.Name} writes to it does not move with "
                    + "the instance and is not backed up"
                    + (_folders.IsNodeFolder(volume) ? "" : ". Use a volume for data, or add :ro")
            );
        }
    }

    /// <summary>
    /// Adds a mounted folder or file that no service writes to. If possible, its content is embedded in the component file or
    /// uploaded to the cluster as an archive. An empty folder becomes a data folder.
    /// </summary>
    private void AddConfiguration(ServiceVolume volume)
    {
        var content = _environment.ContentOf(volume.Source);
        var maxFiles = Math.Min(RemainingFileCount, ComposeEnvironment.MaxEmbeddedFiles);
        var embedded = content.HasLinks ? null : _projectFiles.ReadVolume(volume, maxFiles);
        if (embedded is { Count: > 0 } && IsBetterEmbedded(volume, embedded))
        {
            _files.AddRange(embedded);
        }
        else if (content is { Files: > 0, Obstacle: "" })
        {
            AddBundle(volume, sealedFiles: volume.IsFile ? [] : SealFiles(volume, content.SecretFiles));
        }
        else if (volume.IsFile)
        {
            var reason = content.Obstacle.Length > 0 ? content.Obstacle : "is missing";
            AddNote(volume, $"{volume.Source} was not imported because it {reason}; build an image that contains the file");
            if (_folders.Existing.MountsFile(_service.Name, volume.Target))
            {
                _service.Keys.AddMissingData(
                    volume.At,
                    $"{volume.Source} {reason}, so {_service.Name} would lose {volume.Target}. "
                        + "Restore the file, or remove the mount"
                );
            }

            return;
        }
        else
        {
            AddData(volume);
        }

        if (!volume.IsReadOnly)
        {
            AddNote(
                volume,
                $"{volume.Source} is mounted read-only. If the program changes the file, mount its folder instead. "
                    + "Otherwise add :ro"
            );
        }
    }

    /// <summary>
    /// Whether to embed the files in the component file instead of uploading them as an archive. Embedded files are readable
    /// there, and their secrets become cluster secrets. An archive behaves more like a compose mount, because it hides the
    /// image's files in that folder.
    /// </summary>
    private bool IsBetterEmbedded(ServiceVolume volume, IReadOnlyList<ProjectFiles.File> files) =>
        volume.IsFile
        || !_environment.IsApplied
        || files.Any(file => file.Key == "template")
        || _folders.Existing.IsEmbedded(_service, volume);

    /// <summary>
    /// Mounts the keys in a read-only folder from secrets, so that the bundle need not contain them. Returns those that it mounted.
    /// </summary>
    private List<string> SealFiles(ServiceVolume volume, IReadOnlyList<string> paths)
    {
        var sealedFiles = new List<string>();
        var inner = _service.Volumes.Select(other => other.Target).Where(target => ProjectPath.IsBelow(target, volume.Target));
        var taken = inner.Concat(_named.Select(file => file.Mount)).ToList();
        foreach (var path in paths.Take(Math.Min(RemainingFileCount, ComposeEnvironment.MaxEmbeddedFiles)))
        {
            var mount = volume.Target.TrimEnd('/') + path;
            var isTaken = taken.Exists(other => other == mount || ProjectPath.IsBelow(mount, other));
            if (!isTaken && _projectFiles.ReadSecret(volume, path) is { } file)
            {
                _files.Add(file);
                sealedFiles.Add(path);
            }
        }

        return sealedFiles;
    }

    private void AddBundle(ServiceVolume volume, IReadOnlyList<string> sealedFiles)
    {
        _bundles.Add((volume.Source, volume.Target));
        var content = _environment.Outgoing.GetValueOrDefault(volume.Source) ?? _environment.ContentOf(volume.Source);
        if (content.SecretFiles.Except(sealedFiles).LastOrDefault() is { } path)
        {
            var secret = (volume.Source + path).Split('/')[^1];
            AddNote(
                volume,
                $"{volume.Source} is stored unencrypted on the nodes, including {secret}. To store that file as a "
                    + "secret, move it out of the folder and list it under 'secrets'"
            );
        }

        if (!_environment.IsApplied)
        {
            AddNote(
                volume,
                $"{volume.Source} is uploaded to the nodes each time the component is applied, so keep it at that path"
            );
        }
    }

    private void AddData(ServiceVolume volume)
    {
        var name = _folders.Add(_service, volume);
        Mount(name, volume.Target, volume.IsReadOnly);
        foreach (var (folder, target) in _folders.DisplacedIn(_service, volume))
        {
            if (folder.IsFile)
            {
                AddNote(volume, $"{_service.Name} does not see the live file at {target}; mount that file separately");
            }
            else
            {
                Mount(folder.Name, target, volume.IsReadOnly);
            }
        }

        if (volume.IsFile)
        {
            AddWrittenFile(volume, name);
        }
        else if (volume.IsPath)
        {
            AddLocalFiles(volume);
        }
        else if (volume.IsExternal && !_environment.IsTakenOver && !_folders.IsKnown(volume))
        {
            AddNote(volume, $"the data in {volume.Source} is not copied automatically; {HowToCopy}");
        }
    }

    private void AddWrittenFile(ServiceVolume volume, string name)
    {
        var isPopulated = _environment.IsTakenOver || _folders.Existing.IsPopulated(name);
        if (!_files.Exists(file => file.IsWritten && file.RelativePath == name))
        {
            var keepsSeed = !isPopulated && _environment.Outgoing.GetValueOrDefault(volume.Source) is { KeepsSeed: true };
            _files.Add(
                keepsSeed && _folders.Existing.SeedOf(_service.Name, name) is { } seed
                    ? new ProjectFiles.File(
                        name,
                        seed.IsText ? "text" : "template",
                        seed.Template,
                        IsPath: false,
                        "",
                        seed.ModeText
                    )
                    {
                        IsWritten = true,
                    }
                    : _projectFiles.CreateSeedFile(volume, name, isPopulated)
            );
        }

        if (!isPopulated && !_folders.IsKnown(volume) && _projectFiles.IsLeftBehind(volume))
        {
            _service.Keys.AddMissingData(
                volume.At,
                $"{volume.Source} is not text or is too large, so it would start empty; {HowToCopy}"
            );
        }
    }

    /// <summary>Packs a folder's local files into an archive for upload, or reports why it cannot.</summary>
    private void AddLocalFiles(ServiceVolume volume)
    {
        var folder = _folders.RecordOf(volume);
        var outgoing = _environment.Outgoing.GetValueOrDefault(volume.Source);
        if (_environment.IsTakenOver || (folder.IsDetached && outgoing is null) || ListsBundles(_service))
        {
            _folders.SetRecord(volume, folder with { IsDetached = folder.IsDetached || _environment.IsTakenOver });
            if (
                folder.IsDetached
                && !_environment.IsTakenOver
                && ProjectFolders.IsConfigLocation(volume)
                && _environment.FilesIn(volume.Source).Count > 0
            )
            {
                AddNote(
                    volume,
                    $"the component already has its own copy of {volume.Source}, which its program may have changed. "
                        + $"Your edits are sent again after 'pryvd data pull {volume.Source}'"
                );
            }

            return;
        }

        var content = outgoing ?? _environment.ContentOf(volume.Source);
        var obstacle = ObstacleOf(volume, content);
        if (obstacle.Length == 0 && (content.Files > 0 || outgoing is not null))
        {
            var recorded = _environment.Record.Sources.GetValueOrDefault(volume.Source)?.Files ?? 0;
            NoteLostFiles(volume, content, before: outgoing is null ? recorded : content.Files + content.Deletions);
            if (content.HasBundle)
            {
                AddBundle(volume, sealedFiles: []);
            }

            _folders.SetRecord(volume, folder with { Files = content.Files });
        }
        else if (obstacle.Length > 0 && (folder.Files > 0 || outgoing is not null))
        {
            _service.Keys.AddMissingData(
                volume.At,
                $"{volume.Source} {obstacle}, so its changes no longer reach {_service.Name}. Move those files out of "
                    + $"the folder, or put 'x-pryvd: {{ bundles: [] }}' into the service to stop sending the folder"
            );
        }
        else if (obstacle.Length > 0 && !_folders.IsKnown(volume))
        {
            _service.Keys.AddMissingData(
                volume.At,
                $"the data in {volume.Source} is not copied automatically, because it {obstacle}; {HowToCopy}"
            );
            _folders.SetRecord(volume, folder with { IsDetached = true });
        }
        else if (volume.IsExternal && !_folders.IsKnown(volume))
        {
            AddNote(volume, $"the data in {volume.Source} is not copied automatically; {HowToCopy}");
        }
    }

    private static string ObstacleOf(ServiceVolume volume, LocalContent content)
    {
        if (content.Files > 0 && !volume.Source.StartsWith('.'))
        {
            return "lies outside the project's folder";
        }

        // Do not copy database files. A copy of a running database is inconsistent, and a later copy would overwrite the live
        // data.
        return content.DatabaseFile.Length > 0 ? $"contains a database ({content.DatabaseFile})" : content.Obstacle;
    }

    /// <summary>
    /// Warns if many of the files that were copied to the cluster earlier are now missing from the local folder. This can happen
    /// in a fresh checkout that lacks the data. The warning matters because files that are missing locally are also deleted in
    /// the cluster.
    /// </summary>
    private void NoteLostFiles(ServiceVolume volume, LocalContent content, int before)
    {
        if (before - content.Files >= Math.Max(MinSuspiciousLoss, content.Files))
        {
            _service.Keys.AddMissingData(
                volume.At,
                $"{volume.Source} had {before} files and now has {content.Files}, so the missing files would be removed "
                    + $"in the cluster. To keep them, restore them in the local folder, or put 'x-pryvd: {{ bundles: [] }}' "
                    + "into the service to stop sending the folder"
            );
        }
    }

    private void Mount(string name, string target, bool isReadOnly)
    {
        _data.Add((name, target));
        if (isReadOnly)
        {
            _readOnly.Add(target);
        }
    }

    private void AddNote(ServiceVolume volume, string advice) => _service.Keys.AddNote(volume.At, "volumes", advice);

    // Matches paths of devices, sockets and system settings, which are not application data.
    [GeneratedRegex(
        @"^/(dev|proc|sys|run|var/run|lib/modules|usr/(s?bin|lib|share/zoneinfo))(/|\z)"
            + @"|^/etc/(localtime|timezone|machine-id|hosts|hostname|resolv\.conf|os-release)\z|^/var/log\z|\.sock\z",
        RegexOptions.CultureInvariant
    )]
    private static partial Regex RuntimePaths();
}
