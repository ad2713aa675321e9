using Mono.Cecil;

namespace Pryvd.Tests.House;

/// <summary>
/// The analyzer checks only the pure folders. The I/O and threading methods in src/BannedSymbols.txt are banned everywhere,
/// which this test checks.
/// </summary>
public sealed class BannedCallsTests
{
    private static readonly string[] BannedEverywhere = ["M:System.IO.", "M:System.Threading."];

    [Fact]
    public void The_program_makes_no_banned_calls()
    {
        var banned = File.ReadLines(Path.Combine(Repository.Root, "src/BannedSymbols.txt"))
            .Where(line => BannedEverywhere.Any(prefix => line.StartsWith(prefix, StringComparison.Ordinal)))
            .Select(line => line.Split(';')[0])
            .ToHashSet();
        using var program = new CompiledProgram();
        var called = program
            .Modules.SelectMany(module => module.GetMemberReferences())
            .OfType<MethodReference>()
            .Select(NameOf)
            .ToHashSet();

        Assert.Contains("M:System.IO.Directory.Delete(System.String)", called);
        Assert.NotEmpty(banned);
        Assert.Empty(called.Intersect(banned));
    }

    [Fact]
    public void Only_one_class_starts_child_processes()
    {
        using var program = new CompiledProgram();
        var callers =
            from module in program.Modules
            from type in module.GetTypes()
            from method in type.Methods.Where(method => method.HasBody)
            from instruction in method.Body.Instructions
            where instruction.Operand is MethodReference { Name: "Start", DeclaringType.FullName: "System.Diagnostics.Process" }
            select type.Name;

        Assert.Equal(["ChildProcess"], callers);
    }

    private static string NameOf(MethodReference method) =>
        $"M:{method.DeclaringType.FullName}.{method.Name}({string.Join(',', method.Parameters.Select(parameter => parameter.ParameterType.FullName))})";
}
