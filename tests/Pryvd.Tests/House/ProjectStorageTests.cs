using Mono.Cecil;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;

namespace Pryvd.Tests.House;

/// <summary>Features work on <see cref="Project"/>, so that none of them has to know how a project is stored.</summary>
public sealed class ProjectStorageTests
{
    private static readonly string[] OwningNamespaces = ["Pryvd.Model.Projects", "Pryvd.Model.Schema", "Pryvd.Commands"];

    private static readonly string[] StorageMembers =
    [
        $"{nameof(ComponentSpec)}.get_{nameof(ComponentSpec.Owner)}",
        $"{nameof(ComponentSpec)}.set_{nameof(ComponentSpec.Owner)}",
        $"{nameof(ComponentSpec)}.get_{nameof(ComponentSpec.Separate)}",
        $"{nameof(ComponentSpec)}.set_{nameof(ComponentSpec.Separate)}",
        $"{nameof(SpreadParts)}.{nameof(SpreadParts.DerivedFrom)}",
        $"{nameof(SeparateParts)}.{nameof(SeparateParts.StoredOf)}",
    ];

    [Fact]
    public void Only_the_project_model_the_codecs_and_the_commands_know_how_a_project_is_stored()
    {
        using var program = new CompiledProgram();
        var users = program.Types.Where(type => Calls(type).Intersect(StorageMembers).Any()).ToList();

        Assert.Contains(users, type => type.Name == nameof(Project));
        Assert.Equal(
            [nameof(ComponentSpec)],
            users.Where(type => !OwningNamespaces.Contains(type.Namespace)).Select(type => type.Name)
        );
    }

    private static IEnumerable<string> Calls(TypeDefinition type) =>
        type
            .Methods.Where(method => method.HasBody)
            .SelectMany(method => method.Body.Instructions)
            .Select(instruction => instruction.Operand)
            .OfType<MethodReference>()
            .Select(method => $"{method.DeclaringType.Name}.{method.Name}")
            .Concat(type.NestedTypes.SelectMany(Calls));
}
