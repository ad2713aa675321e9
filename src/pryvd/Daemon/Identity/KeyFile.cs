using System.Security.Cryptography;
using Pryvd.Hosting;

namespace Pryvd.Identity;

/// <summary>
/// A file that holds a secret. It is written with mode 0600, and rejected when read if other users have access to it.
/// </summary>
internal static class KeyFile
{
    private const int MaxBytes = 64 * 1024;
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode GroupOrOthers =
        UnixFileMode.GroupRead
        | UnixFileMode.GroupWrite
        | UnixFileMode.GroupExecute
        | UnixFileMode.OtherRead
        | UnixFileMode.OtherWrite
        | UnixFileMode.OtherExecute;

    private const string KeyLabel = "PRIVATE KEY";

    public static void Write(string path, ReadOnlySpan<byte> secret) => DurableFile.Write(path, secret, OwnerOnly);

    /// <summary>Writes a private key as PKCS#8 PEM.</summary>
    public static void WriteKey(string path, ReadOnlySpan<byte> pkcs8) =>
        DurableFile.Write(path, System.Text.Encoding.ASCII.GetBytes(PemEncoding.WriteString(KeyLabel, pkcs8) + "\n"), OwnerOnly);

    /// <summary>The PKCS#8 bytes of a PEM file. The caller wipes them after use.</summary>
    public static byte[] ReadKey(string path)
    {
        var text = System.Text.Encoding.ASCII.GetString(Read(path));
        return PemEncoding.TryFind(text, out var found) && text[found.Label] == KeyLabel
            ? Convert.FromBase64String(text[found.Base64Data])
            : throw new IdentityException(
                $"{path} holds no private key (PKCS#8 PEM); restore it from a backup, or join again with a new token."
            );
    }

    /// <exception cref="IdentityException">The file is missing, too large, or accessible to other users.</exception>
    public static byte[] Read(string path)
    {
        try
        {
            using var file = File.OpenHandle(path);
            if (FindPermissionError(path, FileStat.FromHandle(file), Libc.EffectiveUser()) is { } error)
            {
                throw new IdentityException(error);
            }

            return ReadAll(path, file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new IdentityException($"{path} cannot be read: {e.Message}", e);
        }
    }

    /// <summary>Returns why a key with this owner and mode must not be used, or null if it may be.</summary>
    internal static string? FindPermissionError(string path, FileStat stat, uint user)
    {
        if (stat.Owner != user && stat.Owner != 0)
        {
            return $"{path} belongs to user {stat.Owner}, and this daemon runs as user {user}, so another user could replace "
                + $"the key. If you trust the file, run: chown {user} {path}";
        }

        return (stat.Mode & GroupOrOthers) == 0
            ? null
            : $"{path} is accessible to other users (mode {Convert.ToString((int)stat.Mode, 8)}), who may have read the key. "
                + $"If you are sure that they have not, run: chmod 600 {path}";
    }

    private static byte[] ReadAll(string path, Microsoft.Win32.SafeHandles.SafeFileHandle file)
    {
        var length = RandomAccess.GetLength(file);
        if (length > MaxBytes)
        {
            throw new IdentityException($"{path} has {length} bytes; a key file has at most {MaxBytes}.");
        }

        var content = new byte[length];
        var read = RandomAccess.Read(file, content, 0);
        return read == length ? content : throw new IdentityException($"{path} changed while it was read; try again.");
    }
}
