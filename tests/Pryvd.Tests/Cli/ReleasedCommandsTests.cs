using System.CommandLine;
using System.Runtime.CompilerServices;

namespace Pryvd.Tests.Cli;

/// <summary>
/// Scripts written for a release must keep working. Each file in released/ lists the commands and options of one release, one per
/// line.
/// </summary>
public sealed class ReleasedCommandsTests
{
    public static TheoryData<string> Releases => [.. Directory.GetFiles(Folder()).Select(file => Path.GetFileName(file)!)];

    [Theory]
    [MemberData(nameof(Releases))]
    public void No_command_or_option_of_a_release_is_gone(string release)
    {
        var now = CommandsAndOptions(Tree.Root(), "", []).ToHashSet(StringComparer.Ordinal);

        Assert.All(File.ReadLines(Path.Combine(Folder(), release)), line => Assert.Contains(line, now));
    }

    private static IEnumerable<string> CommandsAndOptions(Command command, string path, IReadOnlyList<Option> inherited)
    {
        IReadOnlyList<Option> options = [.. inherited, .. command.Options];
        return options
            .SelectMany(option => option.Aliases.Append(option.Name))
            .Select(name => path + name)
            .Concat(
                command.Subcommands.SelectMany(child =>
                    CommandsAndOptions(child, $"{path}{child.Name} ", [.. options.Where(option => option.Recursive)])
                        .Append(path + child.Name)
                )
            );
    }

    private static string Folder([CallerFilePath] string source = "") => Path.Combine(Path.GetDirectoryName(source)!, "released");
}
