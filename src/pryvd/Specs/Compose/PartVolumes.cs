using Pryvd.Model.Components;

namespace Pryvd.Specs.Compose;

/// <summary>Converts the volumes of a service to data folders, embedded files, host mounts or network shares.</summary>
internal sealed class PartVolumes
{
    private readonly Service _service;
    private readonly List<(string Key, string Value)> _data = [];
    private readonly List<ProjectFiles.File> _files = [];
    private readonly List<string> _hostMounts = [];
    private readonly List<string> _shares = [];
    private readonly List<string> _readOnly = [];
    private readonly int _namedFileCount;

    /// <summary>Classifies the volumes of a service.</summary>
    /// <param name="folders">Assigns names to the data folders.</param>
    /// <param name="files">Provides the files that are embedded in the component.</param>
    public PartVolumes(Service service, ProjectFolders folders, ProjectFiles files, ComposeEnvironment environment)
    {
        _service = service;
        var named = files.ConfigsAndSecretsOf(service).ToList();
        _namedFileCount = named.Count;
        service.Volumes.Where(volume => !volume.IsTmpfs).ToList().ForEach(volume => Add(volume, folders, files, environment));
        _files.AddRange(named);
    }

    /// <summary>The container settings derived from the volumes, by name.</summary>
    public IReadOnlyDictionary<string, IReadOnlyList<string>> Settings =>
        new Dictionary<string, IReadOnlyList<string>>(StringComparer.Ordinal)
        {
            [ContainerSettings.Machine] = _hostMounts,
            [ContainerSettings.Shares] = _shares,
            [ContainerSettings.ReadOnlyData] = _readOnly,
        };

    private int RemainingFileCount => SpecLimits.Files - _namedFileCount - _files.Count;

    /// <summary>Whether a volume is the socket of a container engine.</summary>
    public static bool IsEngineSocket(ServiceVolume volume) =>
        volume.Source.EndsWith("docker.sock", StringComparison.Ordinal)
        || volume.Source.EndsWith("podman.sock", StringComparison.Ordinal);

    /// <summary>Formats a host mount in component file syntax.</summary>
    public static string FormatHostMount(ServiceVolume volume, ComposeEnvironment environment)
    {
        var options = string.Join(
            ',',
            new[] { volume.IsReadOnly ? "ro" : "", volume.Propagation }.Where(option => option.Length > 0)
        );
        return $"{environment.Absolute(volume.Source)}:{volume.Target}{(options.Length > 0 ? $":{options}" : "")}";
    }

    public void Write(ComponentFileWriter component)
    {
        if (_data.Count > 0)
        {
            component.Add("data", _data);
        }

        if (_files.Count > 0)
        {
            component.Group("files", () => _files.ForEach(file => file.Write(component)));
        }
    }

    private void Add(ServiceVolume volume, ProjectFolders folders, ProjectFiles files, ComposeEnvironment environment)
    {
        if (volume.Share.Length > 0)
        {
            _shares.Add(ComposeInterpolator.ForComponent(volume.Share));
            _service.Keys.AddNote(
                volume.At,
                "volumes",
                $"the engine mounts {volume.Source} for each container, as in compose; its data does not move with the instance and is not backed up"
            );
        }
        else if (folders.IsHostMount(volume))
        {
            _hostMounts.Add(FormatHostMount(volume, environment));
        }
        else if (folders.IsConfiguration(volume))
        {
            AddConfiguration(volume, folders, files);
        }
        else
        {
            AddData(volume, folders, files);
        }
    }

    /// <summary>
    /// Embeds a read-only volume in the component as files. A folder that is too large to embed becomes a data folder.
    /// </summary>
    private void AddConfiguration(ServiceVolume volume, ProjectFolders folders, ProjectFiles files)
    {
        var known = files.ReadVolume(volume, RemainingFileCount);
        if (known is { Count: > 0 })
        {
            _files.AddRange(known);
        }
        else if (volume.IsFile)
        {
            _service.Keys.AddNote(
                volume.At,
                "volumes",
                $"{volume.Source} was not imported because it is missing, not text, or too large; build an image that contains the file (FROM the image, COPY the file)"
            );
        }
        else if (TryMount(folders.Add(_service, volume), volume) && known is null)
        {
            folders.NoteDataNotCopied(_service, volume);
        }
    }

    private void AddData(ServiceVolume volume, ProjectFolders folders, ProjectFiles files)
    {
        var name = folders.Add(_service, volume);
        if (!TryMount(name, volume))
        {
            return;
        }

        var isPopulated = folders.IsPopulated(_service, volume, name);
        if (volume.IsFile)
        {
            _files.Add(files.CreateSeedFile(volume, name, isPopulated));
        }

        // A read-only mount needs no note about uncopied data. The note is added for the service that writes to the folder.
        var needsNoNote = isPopulated || (!volume.IsExternal && (!volume.IsPath || volume.IsReadOnly || files.IsEmpty(volume)));
        var known =
            needsNoNote || volume.IsFile || !ProjectFolders.IsConfigLocation(volume)
                ? null
                : files.ReadVolume(volume, RemainingFileCount);
        _files.AddRange(known ?? []);
        if (
            isPopulated
            && !folders.IsTakenOver
            && volume is { IsPath: true, IsFile: false }
            && ProjectFolders.IsConfigLocation(volume)
            && !files.IsEmpty(volume)
        )
        {
            _service.Keys.AddNote(
                volume.At,
                "volumes",
                $"the component already has its own copy of {volume.Source}, which its program may have changed; copy any new files into its home manually"
            );
        }

        if (!needsNoNote && known is null)
        {
            folders.NoteDataNotCopied(_service, volume);
        }
    }

    /// <summary>Returns false if the folder is already mounted in the container.</summary>
    private bool TryMount(string folder, ServiceVolume volume)
    {
        if (_data.Exists(known => known.Key == folder))
        {
            _service.Keys.AddNote(
                volume.At,
                "volumes",
                $"'{volume.Source}' is mounted twice in the container, but pryvd mounts a folder only once; {volume.Target} was left out"
            );
            return false;
        }

        _data.Add((folder, volume.Target));
        if (volume.IsReadOnly)
        {
            _readOnly.Add(volume.Target);
        }

        return true;
    }
}
