using System.Security.Cryptography;
using System.Text;

namespace Pryvd.Cli.Client;

/// <summary>Reserves image names for one command on this machine. The locks end with the process.</summary>
internal sealed class ImageNameLock : IDisposable
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(200);

    private readonly List<FileStream> _files = [];

    /// <summary>Waits for the names. They are locked in a fixed order, so that two commands cannot wait for each other.</summary>
    public static async Task<ImageNameLock> AcquireAsync(Call call, IEnumerable<string> names)
    {
        var locks = new ImageNameLock();
        try
        {
            foreach (var name in names.Order(StringComparer.Ordinal))
            {
                await locks.AddAsync(call, name);
            }

            return locks;
        }
        catch
        {
            locks.Dispose();
            throw;
        }
    }

    public void Dispose() => _files.ForEach(file => file.Dispose());

    /// <summary>.NET reports a locked file with the system's error code: EWOULDBLOCK of Linux or macOS, or a sharing violation.</summary>
    private static bool IsLocked(IOException failure) => (failure.HResult & 0xFFFF) is 11 or 35 or 32;

    private async Task AddAsync(Call call, string name)
    {
        var hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name)));
        var path = Path.Combine(Path.GetTempPath(), $"pryvd-build-{hash[..16]}.lock");
        for (var attempt = 0; ; attempt++)
        {
            try
            {
                // Linux refuses to open another user's file in /tmp with the flag that would create it.
                var mode = File.Exists(path) ? FileMode.Open : FileMode.OpenOrCreate;
                _files.Add(new FileStream(path, mode, FileAccess.Read, FileShare.None));
                return;
            }
            catch (IOException failure) when (IsLocked(failure))
            {
                if (attempt == 0)
                {
                    Report.Note(call.Terminal, $"waiting for another command on this machine that builds {name}.");
                }
            }
            catch (UnauthorizedAccessException)
            {
                Report.Note(call.Terminal, $"{path} cannot be opened, so this build does not wait for others of {name}.");
                return;
            }

            await Task.Delay(RetryInterval, call.Terminal.Clock, call.Stop);
        }
    }
}
