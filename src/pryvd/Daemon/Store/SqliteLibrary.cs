using System.Runtime.InteropServices;
using SQLitePCL;

namespace Pryvd.Store;

/// <summary>Loads the system's SQLite library, which receives security patches from the Linux distribution.</summary>
internal static class SqliteLibrary
{
    private static readonly string[] SystemNames = ["libsqlite3.so.0", "libsqlite3.so", "libsqlite3.dylib"];

    private static readonly Lazy<bool> Loaded = new(Bind);

    private static readonly Lazy<IntPtr> Library = new(Find);

    /// <summary>The native library handle, for calls that the provider does not offer.</summary>
    public static IntPtr Handle => Library.Value;

    public static void Load() => _ = Loaded.Value;

    private static bool Bind()
    {
        NativeLibrary.SetDllImportResolver(typeof(SQLite3Provider_e_sqlite3).Assembly, (_, _, _) => Handle);
        raw.SetProvider(new SQLite3Provider_e_sqlite3());

        // Disable SQLite's locks around each call and each allocation. They are unnecessary, because each connection is used by
        // one thread at a time and memory statistics are not needed.
        Configure(raw.sqlite3_config(raw.SQLITE_CONFIG_MULTITHREAD));
        Configure(raw.sqlite3_config(raw.SQLITE_CONFIG_MEMSTATUS, 0));
        PacedWrites.Install();
        return true;
    }

    private static void Configure(int code)
    {
        if (code != raw.SQLITE_OK)
        {
            throw new StoreException(
                $"SQLite rejected its configuration (code {code}); something else in this process is already using it"
            );
        }
    }

    private static IntPtr Find()
    {
        foreach (var candidate in SystemNames)
        {
            if (NativeLibrary.TryLoad(candidate, out var handle))
            {
                return handle;
            }
        }

        throw new StoreException(
            $"no SQLite library was found (looked for {string.Join(", ", SystemNames)}); install it, on Debian with: apt-get install libsqlite3-0"
        );
    }
}
