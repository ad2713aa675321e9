using Mono.Cecil;
using Pryvd.Cli;
using Pryvd.Tests.Cli;

namespace Pryvd.Tests.House;

/// <summary>
/// The client must run on macOS and Windows. The platform analyzer enforces that in the folders that it checks. This test shows
/// that no call path leads from those folders through another folder to Linux-only code.
/// </summary>
public sealed class ClientTests
{
    /// <summary>The projects and namespaces in which .editorconfig disables the platform analyzer.</summary>
    private static readonly string[] Unanalyzed =
    [
        "Pryvd.Daemon",
        "Pryvd.Guard",
        "Pryvd.Guard.Native",
        "Pryvd.Agent.Data",
        "Pryvd.Snapshots",
        "Pryvd.Backup.Snapshots",
    ];

    [Fact]
    public void Commands_reach_Linux_only_code_only_through_platform_checks()
    {
        using var program = new CompiledProgram();
        var commands = program
            .Modules.SelectMany(module => module.GetTypes())
            .Where(type =>
                (Outer(type).Namespace.StartsWith("Pryvd.Cli", StringComparison.Ordinal) || Outer(type).Name == "BackupCatalog")
                && !HasPlatformAttribute(type)
            );
        var callers = commands
            .SelectMany(type => type.Methods)
            .Where(method => !method.IsPInvokeImpl && !HasPlatformAttribute(method))
            .ToDictionary(method => method, _ => (MethodDefinition?)null);
        var (pending, violations) = (new Queue<MethodDefinition>(callers.Keys), new List<string>());
        while (pending.TryDequeue(out var from))
        {
            foreach (var to in Reached(from).Where(to => !callers.ContainsKey(to)))
            {
                if (HasPlatformAttribute(to) ? IsUnanalyzed(from) : to.IsPInvokeImpl)
                {
                    violations.Add($"{CallPathTo(from, callers)} > {to.DeclaringType.Name}.{to.Name}");
                }
                else if (!HasPlatformAttribute(to))
                {
                    callers[to] = from;
                    pending.Enqueue(to);
                }
            }
        }

        Assert.Contains(callers.Keys, method => method.DeclaringType.Name == "Restic");
        Assert.Empty(violations.Distinct());
    }

    [Theory]
    [InlineData("run --data-dir /tmp/x", "'pryvd run' needs Linux")]
    [InlineData("dev", "'pryvd dev' needs Linux")]
    [InlineData("component take-over compose.yaml", "'pryvd component take-over' needs Linux")]
    [InlineData("snapshot inspect x.snapshot", "'pryvd snapshot inspect' needs Linux")]
    public async Task Without_a_daemon_of_its_own_the_client_says_which_commands_need_Linux(string line, string expected)
    {
        var run = new CliRun(null) { IsClient = true };

        Assert.Equal(ExitCode.Failed, await run.ExecuteAsync(line.Split(' ')));

        Assert.StartsWith($"error: {expected}", run.Error.ToString(), StringComparison.Ordinal);
    }

    private static string CallPathTo(MethodDefinition method, Dictionary<MethodDefinition, MethodDefinition?> callers) =>
        (callers[method] is { } before ? $"{CallPathTo(before, callers)} > " : "")
        + $"{Outer(method.DeclaringType).Name}.{method.Name}";

    private static bool IsUnanalyzed(MethodDefinition method) =>
        Unanalyzed.Contains(method.Module.Assembly.Name.Name) || Unanalyzed.Contains(Outer(method.DeclaringType).Namespace);

    /// <summary>
    /// Returns the methods that a method can reach: those it calls, the virtual methods of objects that it creates, and its async
    /// or iterator state machine.
    /// </summary>
    private static IEnumerable<MethodDefinition> Reached(MethodDefinition method) =>
        !method.HasBody
            ? []
            :
            [
                .. method
                    .Body.Instructions.Select(instruction => instruction.Operand)
                    .OfType<MethodReference>()
                    .Where(IsOwn)
                    .Select(called => called.Resolve())
                    .Where(called => called is not null)
                    .SelectMany(called =>
                        called.IsConstructor || called.IsStatic
                            ? called
                                .DeclaringType.Methods.Where(other => other.IsVirtual || (other.IsStatic && other.IsConstructor))
                                .Append(called)
                            : [called]
                    ),
                .. method
                    .Body.Variables.Select(variable => variable.VariableType)
                    .Where(type => type.Name.StartsWith('<') && IsOwn(type))
                    .Select(type => type.Resolve())
                    .Where(type => type is not null)
                    .SelectMany(type => type.Methods.Where(step => step.IsVirtual)),
            ];

    private static bool IsOwn(MethodReference method) => IsOwn(method.DeclaringType);

    private static bool IsOwn(TypeReference type) =>
        type.GetElementType().Scope.Name.StartsWith("Pryv", StringComparison.OrdinalIgnoreCase);

    private static bool HasPlatformAttribute(MethodDefinition method) =>
        HasPlatformAttribute((ICustomAttributeProvider)method) || HasPlatformAttribute(method.DeclaringType);

    private static bool HasPlatformAttribute(TypeDefinition type) =>
        HasPlatformAttribute((ICustomAttributeProvider)type) || (type.DeclaringType is { } outer && HasPlatformAttribute(outer));

    private static bool HasPlatformAttribute(ICustomAttributeProvider code) =>
        code.CustomAttributes.Any(attribute =>
            attribute.AttributeType.Name is "SupportedOSPlatformAttribute" or "UnsupportedOSPlatformAttribute"
        );

    private static TypeDefinition Outer(TypeDefinition type) => type.DeclaringType is { } outer ? Outer(outer) : type;
}
