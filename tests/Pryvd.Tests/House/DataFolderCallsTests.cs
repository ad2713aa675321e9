using Mono.Cecil;
using Pryvd.Hosting;

namespace Pryvd.Tests.House;

/// <summary>Only <c>CopyStore</c> renames and deletes folders in the code that handles the data of instances.</summary>
public sealed class DataFolderCallsTests
{
    private static readonly string[] DataNamespaces = ["Pryvd.Agent.Data", "Pryvd.Agent.Runner", "Pryvd.Api", "Pryvd.Operations"];

    private static readonly string[] BannedCalls =
    [
        "System.IO.Directory.Move",
        "System.IO.DirectoryInfo.MoveTo",
        $"{typeof(DirectoryTree).FullName}.{nameof(DirectoryTree.Delete)}",
    ];

    /// <summary>Besides the store: these delete the output of jobs and the lists of a take-over, which are no copies.</summary>
    private static readonly string[] Allowed = ["CopyStore", "TakeOverFolder", "WorkLoop"];

    [Fact]
    public void Only_the_copy_store_renames_and_deletes_data_folders()
    {
        using var program = new CompiledProgram();
        var callers = program
            .Types.Where(type => DataNamespaces.Any(name => type.Namespace.StartsWith(name, StringComparison.Ordinal)))
            .Where(type => Calls(type).Intersect(BannedCalls).Any())
            .Select(type => type.Name)
            .ToList();

        Assert.Contains("CopyStore", callers);
        Assert.Empty(callers.Except(Allowed));
    }

    private static IEnumerable<string> Calls(TypeDefinition type) =>
        type
            .Methods.Where(method => method.HasBody)
            .SelectMany(method => method.Body.Instructions)
            .Select(instruction => instruction.Operand)
            .OfType<MethodReference>()
            .Select(method => $"{method.DeclaringType.FullName}.{method.Name}")
            .Concat(type.NestedTypes.SelectMany(Calls));
}
