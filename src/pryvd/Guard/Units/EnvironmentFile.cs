using System.Text;

namespace Pryvd.Guard.Units;

/// <summary>
/// A temporary file with the environment of a systemd unit that is starting. The environment is not passed as a unit property,
/// because every user could then read its secrets with 'systemctl show'. For the format, see EnvironmentFile in systemd.exec(5).
/// </summary>
internal sealed class EnvironmentFile : IDisposable
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private EnvironmentFile(string path) => Path = path;

    public string Path { get; }

    /// <param name="path">The file to create, readable only by its owner.</param>
    /// <param name="variables">The environment variables, each as NAME=VALUE.</param>
    /// <exception cref="GuardException">The file cannot be written.</exception>
    public static EnvironmentFile Write(string path, IEnumerable<string> variables)
    {
        try
        {
            // Always create a new file, because an existing one would keep its permissions.
            File.Delete(path);
            using var file = new FileStream(
                path,
                new FileStreamOptions
                {
                    Mode = FileMode.CreateNew,
                    Access = FileAccess.Write,
                    UnixCreateMode = OwnerOnly,
                }
            );
            file.Write(Encoding.UTF8.GetBytes(string.Concat(variables.Select(Line))));
            return new EnvironmentFile(path);
        }
        catch (IOException failure)
        {
            throw new GuardException(
                $"The environment cannot be written to {path}: {failure.Message} Free space on that disk.",
                failure
            );
        }
    }

    /// <summary>
    /// Formats a variable as a line of a systemd environment file. Inside double quotes, only the quote, backslash, backtick and
    /// dollar sign need escaping.
    /// </summary>
    internal static string Line(string variable)
    {
        var split = variable.IndexOf('=', StringComparison.Ordinal);
        var value = new StringBuilder();
        foreach (var character in variable.AsSpan(split + 1))
        {
            value.Append(character is '"' or '\\' or '`' or '$' ? "\\" : "").Append(character);
        }

        return $"{variable[..split]}=\"{value}\"\n";
    }

    /// <summary>Deletes the file. Call this after systemd has read the file.</summary>
    public void Dispose() => File.Delete(Path);
}
