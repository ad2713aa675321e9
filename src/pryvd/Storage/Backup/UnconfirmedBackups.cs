using System.Globalization;
using System.Runtime.Versioning;
using System.Text;
using Pryvd.Hosting;

namespace Pryvd.Backup;

/// <summary>
/// The times of an instance's backups whose files may have changed while restic read them. A time is recorded before restic starts,
/// and the later backups name it as discarded. That needs no deletion, which a crash or an append-only repository would prevent.
/// </summary>
/// <param name="lastBackupFile">The times are stored beside this file. If it is empty, they last only for this process.</param>
[SupportedOSPlatform("linux")]
internal sealed class UnconfirmedBackups(string lastBackupFile, Action<string> report)
{
    private const int MaxCount = 100;
    private const int MaxBytes = 4_096;

    public List<long> TimesMs => field ??= Read();

    private string FilePath => $"{lastBackupFile}~unconfirmed";

    public void Add(long timeMs)
    {
        TimesMs.Add(timeMs);
        TimesMs.RemoveRange(0, Math.Max(0, TimesMs.Count - MaxCount));
        Store();
    }

    /// <summary>Called when a backup that names all earlier times has been confirmed.</summary>
    public void Clear()
    {
        TimesMs.Clear();
        Store();
    }

    private List<long> Read()
    {
        var content = lastBackupFile.Length > 0 && File.Exists(FilePath) ? RegularFile.Read(FilePath, MaxBytes) : null;
        var times = new List<long>();
        foreach (var word in Encoding.ASCII.GetString(content ?? []).Split(' '))
        {
            if (long.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out var timeMs))
            {
                times.Add(timeMs);
            }
        }

        return times;
    }

    private void Store()
    {
        if (lastBackupFile.Length == 0)
        {
            return;
        }

        try
        {
            if (TimesMs.Count == 0)
            {
                DurableFile.Delete(FilePath);
                return;
            }

            DurableFile.CreateFolder(Path.GetDirectoryName(FilePath)!);
            var content = Encoding.ASCII.GetBytes(string.Join(' ', TimesMs));
            DurableFile.Write(FilePath, content, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }
        catch (IOException failure)
        {
            // A full disk must not prevent the backup.
            report($"this attempt was not recorded on the node: {failure.Message}");
        }
    }
}
