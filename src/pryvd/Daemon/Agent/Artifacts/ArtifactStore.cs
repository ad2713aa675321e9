using System.Security.Cryptography;
using Pryvd.Agent.Core;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model;

namespace Pryvd.Agent.Artifacts;

/// <summary>
/// This node's content-addressed artifact store, in one flat folder. A file named by a hash is complete: it was verified, flushed
/// and then renamed. Incomplete files have the suffix <c>.part</c>, so that transfers can resume.
/// </summary>
/// <param name="folder">The folder that holds the artifacts. It is created if it is missing.</param>
/// <param name="limitBytes">Limit for the total size. Unneeded artifacts are evicted, least recently used first.</param>
/// <param name="isNeeded">Whether a component or an assignment references the hash.</param>
/// <param name="isInPreviousVersion">Whether a previous version of a component references the hash. Such artifacts are evicted last, because
/// a rollback may need them.</param>
public sealed class ArtifactStore(
    string folder,
    long limitBytes,
    Func<string, bool> isNeeded,
    Func<string, bool>? isInPreviousVersion = null
)
{
    private const string PartSuffix = ".part";
    private const int HashDigits = 64;

    /// <summary>New artifacts are not evicted for this long, because a component is about to reference them.</summary>
    private static readonly TimeSpan MinRetention = TimeSpan.FromHours(1);

    /// <summary>An artifact that no component version references is deleted this long after its last use.</summary>
    private static readonly TimeSpan MaxUnusedAge = TimeSpan.FromDays(7);

    /// <summary>
    /// Unreferenced artifacts are deleted early when free space drops below this value or below a tenth of the disk size.
    /// </summary>
    private const long MinFreeBytes = 512L << 20;

    private readonly Lock _gate = new();
    private readonly HashSet<string> _busy = new(StringComparer.Ordinal);
    private long _reserved;

    /// <summary>Creates a node's artifact store. The store keeps the artifacts that the node's cluster references.</summary>
    public static ArtifactStore Create(NodeHost host) =>
        new(
            new AgentPaths(host.Folder.Path).Artifacts,
            (long)host.Options.ArtifactSpaceMb << 20,
            sha256 => host.Session is { } session && AgentContext.IsNeeded(session, sha256),
            sha256 => host.Session is { } session && AgentContext.IsInPreviousVersion(session, sha256)
        );

    public static bool IsHash(string text) =>
        text.Length == HashDigits && Names.IsHex(text, HashDigits, HashDigits) && text.All(c => !char.IsUpper(c));

    /// <summary>
    /// Whether the disk that holds the path is so full that unused data should be deleted before <paramref name="size"/> more
    /// bytes are written.
    /// </summary>
    public static bool IsGettingFull(string path, long size)
    {
        var disk = new DriveInfo(path);
        return disk.AvailableFreeSpace < size + Math.Max(MinFreeBytes, disk.TotalSize / 10);
    }

    /// <summary>Returns the path of the artifact, or null if it is not stored.</summary>
    public string? Find(string sha256)
    {
        var path = PathOf(sha256);
        return File.Exists(path) ? path : null;
    }

    /// <summary>Returns the paths of all complete artifacts, newest first.</summary>
    public IReadOnlyList<string> Paths() =>
        Directory.Exists(folder)
            ?
            [
                .. Directory
                    .GetFiles(folder)
                    .Where(path => IsHash(Path.GetFileName(path)))
                    .OrderByDescending(File.GetLastWriteTimeUtc),
            ]
            : [];

    /// <summary>
    /// Deletes an artifact unless the cluster references it. Used for an artifact that was uploaded only to build another
    /// artifact.
    /// </summary>
    public void DeleteUnlessNeeded(string sha256)
    {
        lock (_gate)
        {
            if (!isNeeded(sha256) && isInPreviousVersion?.Invoke(sha256) != true)
            {
                File.Delete(PathOf(sha256));
            }
        }
    }

    /// <summary>Returns the size of an artifact that a client is about to use and delays its eviction, or returns null.</summary>
    public long? Claim(string sha256)
    {
        lock (_gate)
        {
            if (Find(sha256) is not { } path)
            {
                return null;
            }

            Touch(sha256);
            return new FileInfo(path).Length;
        }
    }

    /// <summary>Updates the artifact's access time, which determines the eviction order.</summary>
    public void Touch(string sha256) => File.SetLastAccessTimeUtc(PathOf(sha256), DateTime.UtcNow);

    /// <summary>Starts or resumes writing an artifact.</summary>
    /// <param name="size">Total size in bytes.</param>
    /// <exception cref="ArtifactException">There is no space, or the artifact is already being written.</exception>
    public ArtifactWriter OpenWriter(string sha256, long size) => OpenWriter(sha256, size, partName: sha256);

    /// <summary>Starts an upload. It does not resume, so several clients can send the same content at the same time.</summary>
    /// <exception cref="ArtifactException">There is no space.</exception>
    public ArtifactWriter OpenUpload(string sha256, long size) => OpenWriter(sha256, size, partName: $"{Guid.NewGuid():N}");

    private ArtifactWriter OpenWriter(string sha256, long size, string partName)
    {
        if (!IsHash(sha256) || size < 0)
        {
            throw new ArtifactException(
                "An artifact needs a SHA-256 of 64 lower-case hexadecimal digits and a size.",
                isPermanent: true
            );
        }

        lock (_gate)
        {
            DurableFile.CreateFolder(folder);
            if (!_busy.Add(partName))
            {
                throw new ArtifactException(
                    $"The artifact {sha256[..12]} is already being received; wait until that transfer is done."
                );
            }

            try
            {
                EvictToFit(size);
                _reserved += size;
                return new ArtifactWriter(PathOf(partName) + PartSuffix, PathOf(sha256), sha256, size, () =>
                    Release(partName, size)
                );
            }
            catch
            {
                _busy.Remove(partName);
                throw;
            }
        }
    }

    /// <summary>Stores content whose hash and size are not known in advance.</summary>
    /// <param name="write">Writes the content to the given path. If it fails, nothing is stored.</param>
    /// <exception cref="ArtifactException">There is no space.</exception>
    public async Task<(string Sha256, long Size)> ImportAsync(Func<string, Task> write)
    {
        DurableFile.CreateFolder(folder);
        var part = Path.Combine(folder, $"{Guid.NewGuid():N}{PartSuffix}");
        try
        {
            await WithSpaceAsync(() => write(part));

            // Another import of the same content may read the file as soon as it is renamed.
            await using var file = File.Open(part, FileMode.Open, FileAccess.ReadWrite, FileShare.Read);
            var sha256 = Convert.ToHexStringLower(await SHA256.HashDataAsync(file));
            DurableFile.Flush(file.SafeFileHandle, part);
            lock (_gate)
            {
                EvictToFit(0);
                DurableFile.Rename(part, PathOf(sha256));
            }

            return (sha256, file.Length);
        }
        finally
        {
            File.Delete(part);
        }
    }

    /// <summary>Deletes unreferenced artifacts if they are old or the disk is nearly full.</summary>
    public void DeleteUnused()
    {
        lock (_gate)
        {
            foreach (var file in Deletable().Where(file => !IsPrevious(file) && SinceUse(file) > MaxUnusedAge))
            {
                DurableFile.Delete(file.FullName);
            }

            FreeDisk(0);
        }
    }

    /// <summary>Runs a write of unknown size. If the disk fills up, deletes unneeded artifacts and retries the write.</summary>
    /// <exception cref="ArtifactException">The write failed, and nothing more can be deleted.</exception>
    public async Task WithSpaceAsync(Func<Task> write)
    {
        // The second retry also deletes the artifacts of previous component versions, which are otherwise kept for rollbacks.
        foreach (var includePrevious in new[] { false, true })
        {
            try
            {
                await write();
                return;
            }
            catch (ArtifactException failure) when (failure.IsDiskFull)
            {
                if (!DeleteAll(includePrevious) && !DeleteAll(includePrevious: true))
                {
                    throw;
                }
            }
        }

        await write();
    }

    /// <summary>Verifies the hash of a stored artifact. Deletes the artifact and returns false if it is corrupt.</summary>
    public async Task<bool> VerifyAsync(string sha256, CancellationToken cancel)
    {
        var path = PathOf(sha256);
        await using (var file = File.OpenRead(path))
        {
            if (Convert.ToHexStringLower(await SHA256.HashDataAsync(file, cancel)) == sha256)
            {
                return true;
            }
        }

        DurableFile.Delete(path);
        return false;
    }

    private string PathOf(string sha256) => Path.Combine(folder, sha256);

    private void Release(string partName, long size)
    {
        lock (_gate)
        {
            _busy.Remove(partName);
            _reserved -= size;
            if (!IsHash(partName))
            {
                File.Delete(PathOf(partName) + PartSuffix);
            }
        }
    }

    private bool DeleteAll(bool includePrevious)
    {
        lock (_gate)
        {
            var files = Deletable().FindAll(file => includePrevious || !IsPrevious(file));
            files.ForEach(file => DurableFile.Delete(file.FullName));
            return files.Count > 0;
        }
    }

    /// <summary>
    /// Deletes unneeded artifacts to free disk space. Artifacts that a rollback could need are deleted only if the new content
    /// would not fit otherwise.
    /// </summary>
    private void FreeDisk(long size)
    {
        foreach (var file in Deletable())
        {
            var mustGo = IsPrevious(file)
                ? new DriveInfo(folder).AvailableFreeSpace < size + FreeSpaceGuard.MinFreeBytes
                : IsGettingFull(folder, size);
            if (!mustGo)
            {
                return;
            }

            DurableFile.Delete(file.FullName);
        }
    }

    /// <summary>Returns the files that may be deleted, in deletion order.</summary>
    private List<FileInfo> Deletable() =>
        !Directory.Exists(folder)
            ? []
            :
            [
                .. new DirectoryInfo(folder)
                    .GetFiles()
                    .Where(IsEvictable)
                    .Where(file => SinceUse(file) > MinRetention)
                    .OrderBy(IsPrevious)
                    .ThenByDescending(SinceUse),
            ];

    private bool IsPrevious(FileInfo file) => isInPreviousVersion?.Invoke(file.Name) == true;

    private static TimeSpan SinceUse(FileInfo file) => (DateTime.UtcNow - file.LastAccessTimeUtc).Duration();

    private void EvictToFit(long size)
    {
        FreeDisk(size);

        // Other transfers rename their files meanwhile.
        var files = new DirectoryInfo(folder).GetFiles().Where(file => file.Exists).ToList();
        var used = files.Sum(f => f.Length) + _reserved;
        foreach (
            var file in files
                .Where(IsEvictable)
                .OrderBy(f => isInPreviousVersion?.Invoke(f.Name) == true)
                .ThenBy(f => f.LastAccessTimeUtc)
        )
        {
            if (used + size <= limitBytes)
            {
                break;
            }

            used -= file.Length;
            DurableFile.Delete(file.FullName);
        }

        if (used + size > limitBytes)
        {
            throw new ArtifactException(
                $"No space for an artifact of {size} bytes: {used} of {limitBytes} bytes in {folder} are in use by "
                    + "projects or were uploaded in the last hour. Delete projects that are not used any more, or raise "
                    + "artifact_space_mb of this node."
            );
        }
    }

    private bool IsEvictable(FileInfo file)
    {
        var hash = file.Name.EndsWith(PartSuffix, StringComparison.Ordinal) ? file.Name[..^PartSuffix.Length] : file.Name;
        return !_busy.Contains(hash)
            && (hash != file.Name || !isNeeded(hash))
            && (DateTime.UtcNow - file.LastWriteTimeUtc).Duration() > MinRetention;
    }
}
