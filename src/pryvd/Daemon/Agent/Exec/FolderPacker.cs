using System.Formats.Tar;
using Microsoft.Win32.SafeHandles;
using Pryvd.Hosting;
using Pryvd.Snapshots;

namespace Pryvd.Agent.Exec;

/// <summary>Writes a file or a folder of a running service as a tar archive, without following links.</summary>
internal sealed class FolderPacker(Stream output, ContainerFiles? container, Action<string> reportSkipped)
{
    private readonly TarOutput _archive = new(output);

    /// <summary>Decides whether a regular file is left out, given its name in the archive.</summary>
    public Func<string, SafeFileHandle, DiskEntry, bool>? Omits { get; set; }

    /// <param name="name">Empty for the folder itself.</param>
    public void Run(DiskFolder folder, string name)
    {
        var entry = name.Length == 0 ? "." : name;
        Add(folder, entry, CopyProcess.ToText(entry));
        Complete();
    }

    public void Complete() => _archive.Complete();

    /// <summary>Adds a file that is not on the disk.</summary>
    public void Add(string path, byte[] content) =>
        _archive.Add(new GnuTarEntry(TarEntryType.RegularFile, path), new MemoryStream(content), content.Length);

    /// <param name="path">The name of the entry in the archive.</param>
    public void Add(DiskFolder parent, string name, string path, int depth = 0)
    {
        if (depth > Manifests.MaxDepth)
        {
            throw new IOException($"{path} is nested too deeply");
        }

        var found = parent.Stat(name);
        if (found is { IsLink: true })
        {
            var entry = EntryOf(TarEntryType.SymbolicLink, path, found);
            entry.LinkName = CopyProcess.ToText(parent.ReadLink(name));
            _archive.Add(entry);
            return;
        }

        using var folder = found is { IsFolder: true } ? parent.OpenFolder(name) : null;
        using var file = found is { IsFile: true } ? parent.Read(name) : null;
        var handle = folder?.Handle ?? file;
        var stat = handle is null || container?.BelongsToKernel(handle) == true ? null : DiskFolder.StatHandle(handle);
        if (stat is { IsFolder: true } && folder is not null)
        {
            _archive.Add(EntryOf(TarEntryType.Directory, path, stat));
            folder.Names().ToList().ForEach(child => Add(folder, child, $"{path}/{CopyProcess.ToText(child)}", depth + 1));
        }
        else if (stat is { IsFile: true } && file is not null)
        {
            if (Omits?.Invoke(path, file, stat) == true)
            {
                return;
            }

            using var content = new FileStream(file, FileAccess.Read, bufferSize: 0);
            _archive.Add(EntryOf(TarEntryType.RegularFile, path, stat), content, stat.Length);
        }
        else if (depth == 0)
        {
            throw new IOException($"{path} is no ordinary file or folder");
        }
        else
        {
            reportSkipped(path);
        }
    }

    private static GnuTarEntry EntryOf(TarEntryType type, string path, DiskEntry stat) =>
        new(type, path)
        {
            Mode = (UnixFileMode)(stat.Mode & ~DiskEntry.KindBits),
            Uid = (int)Math.Min(stat.User, int.MaxValue),
            Gid = (int)Math.Min(stat.Group, int.MaxValue),
            ModificationTime = new[] { DateTimeOffset.UnixEpoch, FileTime.ToDate(stat.Written) }.Max(),
        };
}
