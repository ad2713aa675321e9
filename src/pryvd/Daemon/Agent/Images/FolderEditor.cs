using System.Formats.Tar;
using Pryvd.Agent.Data;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Agent.Images;

/// <summary>
/// Applies the edits of a command to a live folder or written file, and undoes them for a rollback. Each edit has a slot in the
/// journal, which holds the new file before the edit and the replaced one afterwards.
/// </summary>
internal sealed class FolderEditor(string home, string homePath, FolderRecord record)
{
    private const int MaxJournalEntries = 20;
    private const int MaxListBytes = 256 << 20;
    private const UnixFileMode Permissions = (UnixFileMode)0b111_111_111;

    private readonly string _journal = HomeState.PathOf(home, "journal", homePath);
    private readonly long _number = record.State.Journal.Select(entry => entry.Number).DefaultIfEmpty().Max() + 1;

    /// <summary>Applies all edits of an archive, or none. The caller saves the record.</summary>
    /// <param name="version">The version that a rollback must undo to undo the edits.</param>
    /// <returns>The paths that are not as the edits expect.</returns>
    /// <exception cref="InvalidDataException">The archive is invalid.</exception>
    public List<string> Apply(Stream archive, long version)
    {
        using var reader = new TarReader(archive, leaveOpen: true);
        var edits = ReadList(reader);
        var unexpected = FindUnexpected(edits);
        if (unexpected.Count > 0 || edits.Count == 0)
        {
            return unexpected;
        }

        CreateEntry();
        while (reader.GetNextEntry() is { } entry)
        {
            Stage(entry, edits);
        }

        if (
            edits
                .Index()
                .FirstOrDefault(edit => IsChange(edit.Item) && !IsStaged(_number, edit.Index, edit.Item.Path, edit.Item.After)) is
            { Item: { } torn }
        )
        {
            throw new InvalidDataException($"{homePath[1..]}{torn.Path} changed while it was being sent");
        }

        Commit(edits, version, inheritsOwners: true);
        return [];
    }

    /// <summary>Undoes the edits of all versions after the target, except in files that have changed since.</summary>
    /// <param name="version">The version of the rollback, which can be undone in turn.</param>
    public void Undo(long target, long version)
    {
        var undone = new Dictionary<string, (FileEdit Edit, string? Slot)>(StringComparer.Ordinal);
        foreach (var entry in record.State.Journal.Where(entry => entry.Version > target).Reverse())
        {
            foreach (var (index, edit) in FileEdit.Parse(File.ReadAllBytes(ListOf(entry.Number))).Index())
            {
                var (later, slot) = undone.GetValueOrDefault(edit.Path);
                var live = later?.Before ?? LiveFile.FingerprintOf(home, homePath, edit.Path);

                // After a crash, the slot may still hold the new file.
                if (
                    (later?.After ?? live) == edit.After
                    && (!IsChange(edit) || IsStaged(entry.Number, index, edit.Path, edit.Before))
                )
                {
                    undone[edit.Path] = (
                        new FileEdit(edit.Path, live, edit.Before, edit.PreviousRecord!),
                        IsChange(edit) ? SlotOf(entry.Number, index) : slot
                    );
                }
            }
        }

        var blocked = FindUnexpected([.. undone.Values.Select(item => item.Edit)]).ToHashSet(StringComparer.Ordinal);
        var steps = undone.Values.Where(item => !blocked.Contains(item.Edit.Path)).ToList();
        if (steps.Count == 0)
        {
            return;
        }

        CreateEntry();
        foreach (var (index, step) in steps.Index().Where(item => IsChange(item.Item.Edit)))
        {
            Duplicate(step.Slot!, SlotOf(_number, index));
        }

        Commit(steps.ConvertAll(step => step.Edit), version, inheritsOwners: false);
    }

    private static bool IsChange(FileEdit edit) => edit.Before != edit.After;

    private static void Duplicate(string from, string to)
    {
        if (FileStat.FromPath(from) is not { } stat)
        {
            return;
        }

        if (stat.IsFolder)
        {
            File.SetUnixFileMode(Directory.CreateDirectory(to).FullName, stat.Mode & Permissions);
        }
        else if (stat.IsFile)
        {
            using var source = LiveFile.Open(from);
            WriteFile(source, to, stat.Mode);
        }
        else
        {
            File.CreateSymbolicLink(to, new FileInfo(from).LinkTarget ?? throw LiveFile.Replaced(from));
        }

        CopyOwner(stat, to);
    }

    private static void WriteFile(Stream? content, string path, UnixFileMode mode)
    {
        using var file = new FileStream(path, FileMode.CreateNew, FileAccess.Write);
        content?.CopyTo(file);
        File.SetUnixFileMode(file.SafeFileHandle, mode & Permissions);
    }

    private static void CopyOwner(FileStat from, string to) =>
        new UserAccount("", from.Owner, from.Group).Chown(to, recursive: false);

    /// <summary>A container that has mounted the file would not see a new one.</summary>
    private static void ExchangeContent(string slot, string target)
    {
        var next = $"{slot}.new";
        File.Move(slot, next);
        Duplicate(target, slot);
        DurableFile.Flush(slot);
        using (
            var pinned = RegularFile.Open(target, _ => true, followsLink: false)
                ?? throw LiveFile.Replaced(Path.GetFileName(target))
        )
        using (var source = File.OpenRead(next))
        using (
            var file = new FileStream(
                $"/proc/self/fd/{pinned.DangerousGetHandle()}",
                FileMode.Truncate,
                FileAccess.Write,
                FileShare.ReadWrite
            )
        )
        {
            source.CopyTo(file);
        }

        File.Delete(next);
    }

    private List<FileEdit> ReadList(TarReader reader)
    {
        if (reader.GetNextEntry() is not { Name: FileEdit.ListEntry, Length: <= MaxListBytes, DataStream: { } content })
        {
            throw new InvalidDataException("the list of edits is missing or too long");
        }

        using var buffer = new MemoryStream();
        content.CopyTo(buffer);
        var edits = FileEdit.Parse(buffer.ToArray());
        var isFile = FileStat.FromPath(home + homePath) is { IsFile: true };
        bool IsValid(FileEdit edit) =>
            isFile
                ? edit.Path.Length == 0 && edit.After.StartsWith("file ", StringComparison.Ordinal)
                : HomePath.IsValid(edit.Path)
                    && edit.Path.Length > 1
                    && edit.Path == $"/{string.Join('/', HomePath.Split(edit.Path))}";
        return edits.TrueForAll(IsValid) && edits.DistinctBy(edit => edit.Path).Count() == edits.Count
            ? edits
            : throw new InvalidDataException("an edit has an invalid path");
    }

    private List<string> FindUnexpected(List<FileEdit> edits)
    {
        var after = edits.ToDictionary(edit => edit.Path, edit => edit.After);
        bool CanBeFolder(string parent) =>
            (after.GetValueOrDefault(parent) ?? LiveFile.FingerprintOf(home, homePath, parent))
                is MountedFile.Folder
                    or MountedFile.Absent;
        bool WouldHideFiles(FileEdit edit)
        {
            if (edit is not { Before: MountedFile.Folder, After: not (MountedFile.Folder or MountedFile.Absent) })
            {
                return false;
            }

            using var pinned = Pin(edit.Path);
            return Directory
                .GetFileSystemEntries(pinned.Path)
                .Any(child => !after.ContainsKey($"{edit.Path}/{Path.GetFileName(child)}"));
        }

        return
        [
            .. edits
                .Where(edit =>
                    IsChange(edit)
                    && (
                        LiveFile.FingerprintOf(home, homePath, edit.Path) != edit.Before
                        || (edit.After != MountedFile.Absent && !LiveFile.ParentsOf(edit.Path).All(CanBeFolder))
                        || WouldHideFiles(edit)
                    )
                )
                .Select(edit => edit.Path),
        ];
    }

    private bool IsStaged(long entry, int index, string path, string fingerprint) =>
        LiveFile.FingerprintOf(SlotOf(entry, index), hasMode: path.Length > 0) == fingerprint;

    private string ListOf(long entry) => $"{_journal}/{entry}/{FileEdit.ListEntry}";

    private string SlotOf(long entry, int index) => $"{_journal}/{entry}/{index}";

    private PinnedPath Pin(string path) =>
        PinnedPath.Open(home, homePath + path) ?? throw LiveFile.Replaced(homePath[1..] + path);

    /// <summary>Also deletes the entries that are no longer listed.</summary>
    private void CreateEntry()
    {
        Directory.CreateDirectory(_journal, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        var listed = record.State.Journal.Select(entry => $"{_journal}/{entry.Number}");
        Directory.GetDirectories(_journal).Except(listed).ToList().ForEach(DirectoryTree.Delete);
        Directory.CreateDirectory($"{_journal}/{_number}");
    }

    private void Stage(TarEntry entry, List<FileEdit> edits)
    {
        if (
            !int.TryParse(entry.Name, out var index)
            || index < 0
            || index >= edits.Count
            || FileStat.FromPath(SlotOf(_number, index)) is not null
        )
        {
            throw new InvalidDataException("a file belongs to no edit");
        }

        var slot = SlotOf(_number, index);
        switch (entry.EntryType)
        {
            case TarEntryType.Directory:
                File.SetUnixFileMode(Directory.CreateDirectory(slot).FullName, entry.Mode & Permissions);
                break;
            case TarEntryType.SymbolicLink:
                File.CreateSymbolicLink(slot, entry.LinkName);
                break;
            default:
                WriteFile(entry.DataStream, slot, entry.Mode);
                break;
        }
    }

    /// <param name="inheritsOwners">Whether a file gets the owner of the one that it replaces, or else that of its folder.</param>
    private void Commit(List<FileEdit> edits, long version, bool inheritsOwners)
    {
        File.WriteAllBytes(
            ListOf(_number),
            FileEdit.Format(edits.ConvertAll(edit => edit with { PreviousRecord = record.SentOf(edit.Path) }))
        );
        DurableFile.FlushAll(_journal);
        List<JournalEntry> journal = [.. record.State.Journal, new(_number, version)];
        var dropped = journal.SkipLast(MaxJournalEntries).Select(entry => entry.Version);
        record.State = record.State with
        {
            Journal = [.. journal.TakeLast(MaxJournalEntries)],
            JournalFrom = dropped.Append(record.State.JournalFrom).Max(),
        };
        record.SaveState();

        // Deletions go from the inside out, and everything else from the outside in.
        foreach (
            var (index, edit) in edits
                .Index()
                .OrderBy(item => item.Item.After == MountedFile.Absent ? -item.Item.Path.Length : item.Item.Path.Length)
        )
        {
            if (IsChange(edit))
            {
                Replace(edit, SlotOf(_number, index), inheritsOwners);
            }

            record.Sent[edit.Path] = edit.Record;
        }

        DurableFile.FlushAll(_journal);
    }

    private void Replace(FileEdit edit, string slot, bool inheritsOwner)
    {
        foreach (var parent in LiveFile.ParentsOf(edit.Path).Where(_ => edit.After != MountedFile.Absent))
        {
            RestoreFolder(parent);
        }

        using var pinned = Pin(edit.Path);
        var live = FileStat.FromPath(pinned.Path);
        if (live is { IsFolder: true } && Directory.EnumerateFileSystemEntries(pinned.Path).Any())
        {
            // The folder stays for the files that the program has put there.
            return;
        }

        if (edit.Path.Length == 0)
        {
            ExchangeContent(slot, pinned.Path);
        }
        else
        {
            if (inheritsOwner && edit.After != MountedFile.Absent)
            {
                CopyOwner(live ?? pinned.Parent, slot);
            }

            LiveFile.Exchange(slot, pinned.Path);
        }

        if (edit.IsForced && FileStat.FromPath(slot) is { IsFile: true })
        {
            Duplicate(slot, LiveFile.ClearSavedPath(home, homePath + edit.Path));
        }
    }

    /// <summary>The program may have deleted the folder of a new file.</summary>
    private void RestoreFolder(string path)
    {
        using var pinned = Pin(path);
        if (FileStat.FromPath(pinned.Path) is null)
        {
            var folder = Directory.CreateDirectory($"{_journal}/{_number}/folder").FullName;
            File.SetUnixFileMode(folder, pinned.Parent.Mode & Permissions);
            CopyOwner(pinned.Parent, folder);
            LiveFile.Exchange(folder, pinned.Path);
        }
    }
}
