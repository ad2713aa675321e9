using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class NodeRestore
{
    public static Verb Create(GlobalOptions globals) =>
        NodeOperation.Create(
            globals,
            "restore",
            "End a node's cordon, drain or maintenance",
            "is restored: it gets new instances again; instances that moved away do not return automatically.",
            "pryvd node restore n2"
        );
}
