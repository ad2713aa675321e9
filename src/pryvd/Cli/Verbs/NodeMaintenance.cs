using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class NodeMaintenance
{
    public static Verb Create(GlobalOptions globals) =>
        NodeOperation.Create(
            globals,
            "maintenance",
            "Put a node into maintenance: it keeps its instances and gets no new ones. It can be switched off without "
                + "being reported as unresponsive",
            "is in maintenance: it may be switched off, and its instances do not fail over; 'pryvd node restore' undoes this.",
            "pryvd node maintenance n2 --cause 'new memory'"
        );
}
