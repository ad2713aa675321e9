using System.CommandLine;

namespace Pryvd.Cli.Verbs;

/// <summary>Arguments shared by the 'user' commands.</summary>
internal static class UserArguments
{
    public static Argument<string> Name() => new("USER") { Description = "Name of the user, such as ana or ana@example.com" };

    public static Option<string> Component() =>
        new("--component")
        {
            Description = "The component that stores the user's data [default: the only component with users]",
            HelpName = "COMPONENT",
        };
}
