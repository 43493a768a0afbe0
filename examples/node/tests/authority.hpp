// A certificate authority for one test, and a certificate that it has issued to replicas.
#pragma once

#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <memory>

#include "support.hpp"

class TestAuthority {
 public:
    explicit TestAuthority(const std::string& name) {
        const Key own_key = make_key(), replica_key = make_key();
        const Certificate own = make_certificate(name, own_key);
        const std::unique_ptr<X509_EXTENSION, void (*)(X509_EXTENSION*)> is_authority(
            X509V3_EXT_conf_nid(nullptr, nullptr, NID_basic_constraints, "critical,CA:TRUE"),
            X509_EXTENSION_free);
        REQUIRE(X509_add_ext(own.get(), is_authority.get(), -1) == 1);
        const Certificate of_replica = make_certificate("replica", replica_key);
        for (const auto& [issued, path] :
             {std::pair(own.get(), ca()), std::pair(of_replica.get(), certificate())}) {
            X509_set_issuer_name(issued, X509_get_subject_name(own.get()));
            REQUIRE(X509_sign(issued, own_key.get(), EVP_sha256()) > 0);
            REQUIRE(PEM_write_bio_X509(create(path).get(), issued) == 1);
        }
        REQUIRE(PEM_write_bio_PrivateKey(create(key()).get(), replica_key.get(), nullptr, nullptr,
                                         0, nullptr, nullptr) == 1);
    }

    /// The paths of the PEM files.
    std::string ca() const { return scratch_.path + "/ca.pem"; }
    std::string certificate() const { return scratch_.path + "/replica.pem"; }
    std::string key() const { return scratch_.path + "/replica.key"; }

 private:
    using Key = std::unique_ptr<EVP_PKEY, void (*)(EVP_PKEY*)>;
    using Certificate = std::unique_ptr<X509, void (*)(X509*)>;

    static Key make_key() { return {EVP_EC_gen("P-256"), EVP_PKEY_free}; }

    static Certificate make_certificate(const std::string& name, const Key& of) {
        constexpr long day = 24 * 60 * 60, version_3 = 2;
        Certificate made(X509_new(), X509_free);
        X509_set_version(made.get(), version_3);
        X509_gmtime_adj(X509_getm_notBefore(made.get()), -day);
        X509_gmtime_adj(X509_getm_notAfter(made.get()), 365 * day);
        X509_NAME_add_entry_by_txt(X509_get_subject_name(made.get()), "CN", MBSTRING_ASC,
                                   reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1, 0);
        REQUIRE(X509_set_pubkey(made.get(), of.get()) == 1);
        return made;
    }

    static std::unique_ptr<BIO, int (*)(BIO*)> create(const std::string& path) {
        return {BIO_new_file(path.c_str(), "w"), BIO_free};
    }

    Scratch scratch_;
};
