namespace Pryvd.Hosting;

/// <summary>Creates files that other users cannot read. On Windows, a file inherits the permissions of its folder.</summary>
internal static class PrivateFile
{
    public const UnixFileMode Owner = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <param name="mode">The permissions of a newly created file.</param>
    public static FileStreamOptions WriteOptions(FileMode fileMode, UnixFileMode mode = Owner)
    {
        var options = new FileStreamOptions { Mode = fileMode, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = mode;
        }

        return options;
    }
}
