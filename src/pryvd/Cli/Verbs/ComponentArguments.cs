using System.CommandLine;
using Pryvd.Cli.Client;
using Pryvd.Cli.Compose;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

/// <summary>Arguments that several 'pryvd component' commands share.</summary>
internal static class ComponentArguments
{
    public static Argument<string[]> Files() =>
        new("FILE")
        {
            Description =
                "Component files (YAML; several documents are several components), or a compose file with its override files; - for standard input",
            Arity = ArgumentArity.OneOrMore,
        };

    public static Argument<string> Name() => new("COMPONENT") { Description = "Name of the project" };

    public static Argument<string> Instance() =>
        new("INSTANCE") { Description = "A project (shop), one of its services (shop/db) or an instance (core/1)" };

    public static Argument<string> Target() =>
        new("TARGET") { Description = "A project (shop), one of its services (shop/db) or an instance (core/1)" };

    public static Option<bool> NoBuild() =>
        new("--no-build") { Description = "Do not build the images of a compose file; use the existing images" };

    public static Option<bool> Detach() =>
        new("--detach") { Description = "Do not wait until all services are healthy [default: wait 5m, or --timeout]" };

    public static Option<bool> ShortForm() => new(Synonyms.ShortFormFlag) { Hidden = true, Arity = ArgumentArity.Zero };

    public static async Task<string> ResolveAsync(Call call, Argument<string> name, Option<bool> shortForm) =>
        call.Value(shortForm) ? await ServiceNameResolver.ResolveAsync(call, call.Value(name)) : call.Value(name);
}
