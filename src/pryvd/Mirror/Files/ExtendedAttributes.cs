using System.Text;
using static Pryvd.Mirror.Files.Posix;

namespace Pryvd.Mirror.Files;

internal static unsafe class ExtendedAttributes
{
    public const string DefaultAcl = "system.posix_acl_default";
    public const string Capabilities = "security.capability";

    public static string[] AttributeNames(this Descriptor file) =>
        Encoding.Latin1.GetString(Read(file, name: null) ?? []).Split('\0', StringSplitOptions.RemoveEmptyEntries);

    public static byte[]? GetAttribute(this Descriptor file, string name) => Read(file, Name(name));

    public static void SetAttribute(this Descriptor file, string name, ReadOnlySpan<byte> value, int flags = 0)
    {
        fixed (byte* start = value)
        {
            Check(setxattr(file.ProcPath, Name(name), start, value.Length, flags), "setxattr");
        }
    }

    public static void RemoveAttribute(this Descriptor file, string name) =>
        Check(removexattr(file.ProcPath, Name(name)), "removexattr");

    private static byte[]? Read(Descriptor file, byte[]? name)
    {
        const int maxBytes = 64 << 10;
        Span<byte> buffer = stackalloc byte[256];
        while (true)
        {
            fixed (byte* start = buffer)
            {
                var length = name is null
                    ? listxattr(file.ProcPath, start, buffer.Length)
                    : getxattr(file.ProcPath, name, start, buffer.Length);
                if (length >= 0)
                {
                    return buffer[..(int)length].ToArray();
                }
            }

            if (LastError is Errno.NoData or Errno.NotSupported)
            {
                return null;
            }

            buffer =
                LastError == Errno.Range && buffer.Length < maxBytes
                    ? new byte[maxBytes]
                    : throw new PosixException(LastError, "getxattr");
        }
    }
}
