using Pryv.V1;
using Pryvd.Cli.Contexts;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.Verbs;
using Pryvd.Model.Namespaces;

namespace Pryvd.Cli.Client;

/// <summary>
/// All other commands accept their options last. Behind the program of 'exec', an option that names another namespace or context
/// was therefore probably meant for pryvd, and passing it on would run the program in the wrong place.
/// </summary>
internal static class ExecAmbiguity
{
    /// <param name="instance">The full name of the instance in which the program would run.</param>
    /// <exception cref="CliException">The arguments of the program name another namespace or context.</exception>
    public static async Task RefuseAsync(Call call, string instance, IReadOnlyList<string> command)
    {
        foreach (var name in ExecArguments.ValuesOf(ExecArguments.ContextOption, command))
        {
            if (name != call.UsedContext && ContextFile.Read(call.Terminal).Contains(name))
            {
                throw Refusal(ExecArguments.ContextOption, name, instance);
            }
        }

        foreach (var name in ExecArguments.ValuesOf(ExecArguments.NamespaceOption, command))
        {
            if (name != NamespaceName.OfComponent(instance) && await IsNamespaceAsync(call, name))
            {
                throw Refusal(ExecArguments.NamespaceOption, name, instance);
            }
        }
    }

    private static async Task<bool> IsNamespaceAsync(Call call, string name)
    {
        // The read is stale because 'exec' must work without a leader.
        var reply = await NamespaceList.ReadAsync(call, new ReadMode { Stale = true });
        return reply.Namespaces.Any(space => space.Name == name);
    }

    private static CliException Refusal(string option, string name, string instance)
    {
        var local = NamespaceName.Local(instance);
        return CliException.Usage(
            $"'{option} {name}' comes after the program, so it could be meant for pryvd or for the program. Nothing was run.",
            $"write 'pryvd exec {option} {name} {local} PROGRAM...', or put '--' before the program to pass the option on"
        );
    }
}
