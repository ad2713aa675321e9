using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Snapshots;

namespace Pryvd.Agent.Storage;

/// <summary>Creates a writable copy of a folder that shares all disk blocks with the original. On Btrfs, it is a subvolume.</summary>
internal static class SharedCopy
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromHours(12);

    /// <param name="driver">Runs the command. If null, the command runs as a child of this process.</param>
    /// <param name="to">The destination, which must not exist yet.</param>
    /// <returns>False if the file system cannot share blocks.</returns>
    /// <exception cref="IOException">Copying failed. Nothing is left at the destination.</exception>
    public static async Task<bool> TryCreateAsync(IDriver? driver, string from, string to, CancellationToken cancel)
    {
        if (!Reflinks.AreSupported(Path.GetDirectoryName(to)!))
        {
            return false;
        }

        if (!await Task.Run(() => Subvolumes.TrySnapshot(from, to), cancel))
        {
            Subvolumes.CreateFolder(to);
            await FillAsync(driver, from, to, cancel);
        }

        return true;
    }

    /// <summary>Creates the starting point of a transfer. A failure is harmless, because the transfer sends whatever is missing.</summary>
    public static async Task<bool> TrySeedAsync(IDriver? driver, string from, string to, CancellationToken cancel)
    {
        try
        {
            return Directory.Exists(from) && await TryCreateAsync(driver, from, to, cancel);
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <summary>Reflinks all files into an empty folder.</summary>
    /// <exception cref="IOException">Copying failed, and the destination was deleted.</exception>
    private static async Task FillAsync(IDriver? driver, string from, string to, CancellationToken cancel)
    {
        string[] arguments = ["/bin/cp", "-a", "--reflink=always", "--", $"{from}/.", to];
        var end = await new BoundedCommand(arguments, new Dictionary<string, string> { ["LC_ALL"] = "C" }, "/")
        {
            Driver = driver,
            Timeout = DefaultTimeout,
            MaxOutput = 500,
            IncludesStderr = true,
        }.RunAsync(cancel);
        if (end.ExitCode != 0)
        {
            await Task.Run(() => CopyStore.Delete(to), CancellationToken.None);
            throw new IOException(
                end.ExitCode is null ? $"the copy took longer than {DefaultTimeout.TotalSeconds} s" : end.LastLine
            );
        }
    }
}
