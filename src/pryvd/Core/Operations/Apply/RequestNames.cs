using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Rpc;

namespace Pryvd.Operations;

/// <summary>Validates the names of components and namespaces in requests.</summary>
internal static class RequestNames
{
    /// <summary>Reads the field 'namespace' of a request.</summary>
    public static string Namespace(string field)
    {
        var space = field.Length == 0 ? NamespaceName.Default : field;
        return NamespaceName.Validate(space) is { } error ? throw Errors.Invalid(error) : space;
    }

    /// <summary>Returns the full name of a component that must be in the namespace of its request.</summary>
    public static string Component(string space, string name)
    {
        var full = NamespaceName.Qualify(Namespace(space), Component(name));
        return NamespaceName.OfComponent(full) == Namespace(space)
            ? full
            : throw Errors.Invalid(
                $"{name} is not in the namespace {Namespace(space)}; add --namespace {NamespaceName.OfComponent(full)}."
            );
    }

    public static string Component(string name)
    {
        if (SpecRules.IsFullName(name))
        {
            return name;
        }

        if (InstanceId.TryParse(name, out var instance))
        {
            throw Errors.Invalid($"{instance} is an instance; specify its component, {instance.Component}.");
        }

        throw Errors.Invalid(
            $"'{Clip.To(name, 64)}' is not a valid component name; a name has letters, digits and ._-, and starts with a letter or digit."
        );
    }
}
